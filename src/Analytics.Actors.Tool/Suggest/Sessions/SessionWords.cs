using System.Text.RegularExpressions;

namespace Analytics.Actors.Tool.Suggest.Sessions;

/// <summary>What the name of a column suggests. A name may have several of these meanings.</summary>
[Flags]
internal enum Hint
{
    None = 0,
    Start = 1 << 0,
    Stop = 1 << 1,

    /// <summary>A time that is neither the start nor the end, such as a planned departure.</summary>
    OtherTime = 1 << 2,
    Charging = 1 << 3,
    Duration = 1 << 4,
    Idle = 1 << 5,
    Time = 1 << 6,
    Energy = 1 << 7,
    Meter = 1 << 8,
    Total = 1 << 9,

    /// <summary>A number that is not the delivered energy, even if its name has the unit kWh.</summary>
    NotDelivered = 1 << 10,
    Station = 1 << 11,
    Site = 1 << 12,
    Charger = 1 << 13,
    Gun = 1 << 14,
    Session = 1 << 15,
    Id = 1 << 16,

    /// <summary>A property of a thing, such as its type. The column does not identify the thing.</summary>
    Property = 1 << 17,

    /// <summary>A person, a vehicle or a region.</summary>
    Unrelated = 1 << 18,
    Calendar = 1 << 19,

    /// <summary>An amount of money.</summary>
    Cost = 1 << 20,

    /// <summary>An amount of money that may refer to one unit, such as a kWh.</summary>
    Price = 1 << 21,

    /// <summary>An amount of money that is not what the driver has paid for a session, such as a rate.</summary>
    NotCharged = 1 << 22,
    Currency = 1 << 23,

    /// <summary>A part of what a session has cost, or a deduction from it.</summary>
    Surcharge = 1 << 24,
}

/// <summary>The words with which tables of sessions name their columns, in several languages.</summary>
internal static partial class SessionWords
{
    private const string Accented = "àáâãäåąçćčďèéêëęěìíîïıİłñńňòóôõöøřśšşťùúûüůýźżžğ", Plain = "aaaaaaacccdeeeeeeiiiiiilnnnoooooorssstuuuuuyzzzg";

    // An entry with = is a whole word or two adjacent words. Any other entry may also be part of a word, as in German and Chinese compounds.
    private static readonly (Hint Hint, string[] Stems)[] Vocabulary = [.. new (Hint, string)[]
    {
        (Hint.Start, "start begin debut demarr inicio inizio comienzo aanvang anfang arriv ankunft aankomst llegada entrada chegada plugin pluggedin "
            + "=connect =connected =connection =connexion eingesteckt angesteckt =alku aloitus poczat rozpocz zacat zahaj baslang начал 开始 開始 起始 시작 "
            + "=in =from =von =van =fra =desde =began"),
        (Hint.Stop, "stop finish disconnect deconn unplug plugout pluggedout depart abfahrt vertrek salida saida =termino =end =ended =ende endtime enddate "
            + "endzeit enddatum ladeende beendet eindtijd einddatum =eind =einde =fin =final =fine =fim slut loppu paatty koniec zakoncz konec ukonc bitis "
            + "оконч конец заверш 结束 結束 終了 종료 =out =to =until =bis =til =hasta =done =completed ausgesteckt abgesteckt"),
        (Hint.OtherTime, "=plan planned geplant request estimat expir =valid =next modif updated received ingested schedul"),
        (Hint.Charging, "=charging =charge chargetime =done ladedauer ladezeit laadtijd laadduur 充电 充電 충전"),
        (Hint.Duration, "duration dauer duree duracion durata duracao duur varighet varighed =kesto trwania trvani =sure =suresi =stay dwell длительн 时长 時長"),
        (Hint.Idle, "idle inactiv blocking blockier overstay =wait =waiting"),
        (Hint.Time, "time zeit tijd =temps =tiempo =tempo =czas время 时间 時間 시간"),
        (Hint.Energy, "energ kwh =wh =mwh consum consomm verbrauch verbruik forbruk forbrug forbrukning kulutus lademenge =volume zuzycie spotreba enerji "
            + "tuketim энерг 电量 電量 電力量 度数 충전량 전력량"),
        (Hint.Meter, "meter register zahler compteur contador contatore 表值 读数 示数"),
        (Hint.Total, "total gesamt totaal deliver geliefert =charged geladen =sum итог 总 總 合計"),
        (Hint.NotDelivered, "price preis prix precio prezzo preco prijs =pris cost =cout kost =fee tarif dollar =eur =euro =usd =gbp =amt "
            + "betrag montant importe "
            + "capac kapaz kapas request =needed remaining =limit =max effici =km whkm =mile =miles =per =pro =par =soc percent saving =co2 =ghg export "
            + "=kw =w power leistung puissance potencia potenza vermogen =volt voltage =current =temp temperat distance =lat =lon =lng latitude longitude "
            + "=rate цена стоим мощн 价 电费 服务费 费用 費用 金额 金額 料金 容量 功率 电压 电流 요금 금액"),
        (Hint.Station, "station estacion estacao stazione stasjon stacja stanice istasyon asema станци 站 ステーション 충전소"),
        (Hint.Site, "=site siteid sitename location standort locatie =lieu emplacement ubicacion =sito =depot garage =carpark parkhaus lokaliz 场地 場所 拠点"),
        (Hint.Charger, "charger =chargepoint chargepointid =chargingpoint chargebox =cp =cpid evse =borne =pdc ladepunkt saule wallbox laadpaal laadpunt "
            + "cargador carregador colonnina ladowark =lader laddare =pile =device =equipment 桩 樁 充電器 충전기"),
        (Hint.Gun, "connector connecteur conector connettore konnektor =gun =plug =port socket outlet =prise =presa =toma stecker anschluss steckdose "
            + "uttag zlacz =ccs разъем коннектор 枪 槍 コネクタ 커넥터"),
        (Hint.Session, "session sesion sessao sessie sitzung transact transakt transacc transazion =order =cdr =event vorgang сесси транзакц 订单 訂單 流水 交易"),
        (Hint.Id, "=id =uid =uuid =no =nr =number nummer =numero =code =key objectid sessionid transactionid identif 号 號 编码 번호"),
        (Hint.Property, "typ =tipo =art model manufact fabric herstell vendor status =state statut estado =count =standard =level =mode =reason "
            + "=zone timezone currency =devise =unit =source address adres тип статус 类型 類型 状态 型号 方式 原因 지역 구분 타입"),
        (Hint.Unrelated, "user customer client driver badge =card rfid =tag token vehicle =car =vin kunde nutzer karte fahrzeug utilisateur usuario utente "
            + "gebruiker =city county country province region =zip postal postcode =plz stadt =ville ciudad =org =group platform roaming payment "
            + "пользов клиент 用户 客户 车 卡 城市 회원"),
        (Hint.Calendar, "=day weekday =week =month =year =hour =minute =jour =mois =annee =heure wochentag =monat =jahr =stunde season holiday 星期"),
        (Hint.Cost, "cost =cout kost =fee =fees revenue umsatz erlos =paid billed betrag montant importe importo bedrag =eur =euro =usd =gbp =chf "
            + "dollar стоим сумма 费 費 金额 金額 料金 요금 금액"),
        (Hint.Price, "price preis prix precio prezzo preco prijs =pris =amount =amt цена 价"),
        (Hint.NotCharged, "=per =pro =par =je =unit unitar =rate tarif saving balance =min =hour "
            + "=avg average =center =centre kostenstelle 单价 単価 단가"),
        (Hint.Surcharge, "=park parking service reserv roaming =base =fixed =flat connection activation processing =start transaction "
            + "operator electric =tax =vat =mwst =tva =iva =btw discount rabatt refund 服务 停车"),
        (Hint.Currency, "currency wahrung =devise moneda valuta валют 币种 通貨"),
    }.Select(entry => (entry.Item1, entry.Item2.Split(' ')))];

    private static readonly (string Unit, string[] Stems)[] DurationUnits =
    [
        ("ms", ["=ms", "millis"]), ("min", ["=min", "=mins", "minut", "=mm", "мин", "分", "분"]),
        ("s", ["=s", "=sec", "=secs", "=sek", "second", "sekund", "segund", "сек", "秒", "초"]),
        ("h", ["=h", "=hr", "=hrs", "hour", "=std", "stunde", "heure", "=hora", "=horas", "=ore", "=uur", "=uren", "час", "小时", "小時"]),
        ("d", ["=days"]),
    ];

    public static Hint Of(string name)
    {
        var words = WordsOf(name);
        var hints = Vocabulary.Where(entry => Matches(words, entry.Stems)).Aggregate(Hint.None, (all, entry) => all | entry.Hint);
        // A name such as "end of connection" has both.
        return hints.HasFlag(Hint.Stop) ? hints & ~Hint.Start : hints;
    }

    /// <summary>Returns the unit in the name of a duration, or null. For <c>hh:mm</c> and <c>mm:ss</c>, it is the unit of the first part.</summary>
    public static string? DurationUnit(string name) => WordsOf(name) is var words && words.Contains("hh") ? "h"
        : DurationUnits.FirstOrDefault(entry => Matches(words, entry.Stems)).Unit;

    /// <summary>Returns the factor from the unit in a name to kWh, or null if the name has no unit.</summary>
    public static double? EnergyScale(string name) =>
        Matches(WordsOf(name), ["kwh", "度", "千瓦"]) ? 1 : ChargingHints.ScaleOf(JoinUnit(name));

    /// <summary>Returns the name without the words for start and end, so that the two times of a pair give the same text.</summary>
    public static string WithoutRole(string name) => string.Concat(WordsOf(name).Where(word => (Of(word) & (Hint.Start | Hint.Stop)) == 0));

    private static List<string> WordsOf(string name) => FieldNameHints.Words(JoinUnit(name)).ConvertAll(word =>
        string.Concat(word.Select(sign => Accented.IndexOf(sign, StringComparison.Ordinal) is >= 0 and var index ? Plain[index] : sign)));

    private static string JoinUnit(string name) =>
        SplitUnit().Replace(name, unit => unit.Groups["mega"].Success ? " mwh " : unit.Groups["plain"].Success ? " wh " : " kwh ");

    private static bool Matches(List<string> words, string[] stems) => Array.Exists(stems, stem => stem[0] == '='
        ? words.Concat(words.Zip(words.Skip(1), string.Concat)).Any(word => stem.AsSpan(1).SequenceEqual(word))
        : words.Exists(word => word.Contains(stem, StringComparison.Ordinal)));

    [GeneratedRegex(@"(?:(?:kW|(?<!\p{L})(?:(?<mega>MW)|(?<plain>W)))[·⋅._* -]|кВт[·⋅._* -]?)(?:h|ч)(?![\p{L}\p{N}])",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex SplitUnit();
}
