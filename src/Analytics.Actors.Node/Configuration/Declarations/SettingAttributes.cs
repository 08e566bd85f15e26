namespace Analytics.Actors.Node.Configuration.Declarations;

/// <summary>Marks a setting that is any text up to a length.</summary>
/// <param name="what">Continues "must be" in an error message.</param>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class TextAttribute(string what, int lengthMax = TextAttribute.NameLengthMax) : Attribute
{
    public const int NameLengthMax = Core.Configuration.ConfigurationValue.TextLengthMax, PathLengthMax = 4096;

    public string What => what;

    public int LengthMax => lengthMax;
}

/// <summary>Gives the type that a setting has in the file, if its section converts the value. The schema shows this type.</summary>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class WrittenAttribute(Type type) : Attribute
{
    public Type Type => type;

    /// <summary>The values that an editor offers.</summary>
    public string[]? Examples { get; set; }
}

/// <summary>Declares that a secret can also be in a file, which the key with the suffix <c>File</c> names.</summary>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class OrFileAttribute(string description) : Attribute
{
    public string Description => description;
}
