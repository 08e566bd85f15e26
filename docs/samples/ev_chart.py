#!/usr/bin/env python3
"""Convert the CSV files of "analytics report" into the EV-ChART modules 2 (sessions), 3 (uptime) and 4 (outages)."""
import argparse
import csv
import sys
from collections import Counter
from datetime import datetime, timedelta
from decimal import ROUND_DOWN, ROUND_HALF_UP, Decimal
from pathlib import Path
from typing import Iterable, Optional

Row = dict[str, str]
Port = tuple[str, ...]
Ports = dict[tuple[str, str], Port]

PORT_COLUMNS = ["station_id", "port_id", "network_provider"]
SESSION_COLUMNS = ["session_id", "session_start", "session_end", "session_error", "energy_kwh", "power_kw", "payment_method"]
UPTIME_COLUMNS = ["uptime_reporting_start", "uptime_reporting_end", "uptime", "total_outage", "total_outage_excl"]
OUTAGE_COLUMNS = ["outage_id", "outage_duration"]
ID_LENGTH_MAX = 36
KNOWN_STATES = ("available", "occupied", "faulted", "unavailable", "offline")
TEXT_LENGTH_MAX = 255


def read(path: Path, columns: list[str]) -> list[Row]:
    with path.open(newline="", encoding="utf-8-sig") as file:
        reader = csv.DictReader(file, restval="")
        missing = [name for name in columns if name not in (reader.fieldnames or [])]
        if missing:
            sys.exit(f"{path} lacks the columns {', '.join(missing)}. Its first line must name them, separated by commas.")
        return list(reader)


def read_ports(path: Path) -> Ports:
    ports: Ports = {}
    for line, row in enumerate(read(path, ["station", "gun", *PORT_COLUMNS]), start=2):
        port = tuple(row[name] for name in PORT_COLUMNS)
        if not all(port) or len(row["port_id"]) > ID_LENGTH_MAX:
            sys.exit(f"{path}:{line}: Fill in {', '.join(PORT_COLUMNS)}. A port id has at most {ID_LENGTH_MAX} characters.")
        if (row["station"], row["gun"]) in ports or port in ports.values():
            sys.exit(f"{path}:{line}: The connector or the port appears twice. Map each connector to a port of its own.")
        ports[row["station"], row["gun"]] = port
    return ports


def read_report(path: Path, ports: Ports) -> list[tuple[Port, Row]]:
    rows = [((row["station"], row["gun"]), row) for row in read(path, ["station", "gun"])]
    warn(f"Connectors of {path} without a port were omitted", sorted({"/".join(gun) for gun, _ in rows if gun not in ports}))
    return [(ports[gun], row) for gun, row in rows if gun in ports]


def warn(text: str, cases: list[str]) -> None:
    if cases:
        print(f"Warning: {text}: {len(cases)}, first {cases[0]}.", file=sys.stderr)


def rounded(number: Decimal, rounding: str = ROUND_HALF_UP) -> str:
    return str(number.quantize(Decimal("0.01"), rounding))


def span(start: str, end: str) -> timedelta:
    return datetime.fromisoformat(end.rstrip("Z")) - datetime.fromisoformat(start.rstrip("Z"))


def power_of(session: Row) -> Optional[Decimal]:
    if session["peak_kw"]:
        return Decimal(session["peak_kw"])
    energy = Decimal(session["energy_kwh"])
    hours = Decimal(span(session["start"], session["end"]) / timedelta(hours=1))
    if hours > 0:
        return energy / hours
    return energy if energy == 0 else None


def convert_sessions(sessions: list[tuple[Port, Row]], payment_method: str) -> list[list[str]]:
    ids = Counter((port, session["session_id"]) for port, session in sessions)
    rows: list[list[str]] = []
    omitted: list[str] = []
    estimated: list[str] = []
    renamed: list[str] = []
    for port, session in sessions:
        place = f"{port[1]} at {session['start']}"
        power = power_of(session) if session["energy_kwh"] else None
        if power is None:
            omitted.append(place)
            continue
        if not session["peak_kw"]:
            estimated.append(place)
        session_id = session["session_id"]
        if not 0 < len(session_id) <= ID_LENGTH_MAX or ids[port, session_id] > 1:
            renamed.append(place)
            ids[port, session["start"]] += 1
            session_id = f"{session['start']}-{ids[port, session['start']]}"
        error = session["error_codes"][:TEXT_LENGTH_MAX] or "NoError"
        rows.append([*port, session_id, session["start"], session["end"], error, rounded(Decimal(session["energy_kwh"])), rounded(power), payment_method])
    warn("Sessions with an unknown energy or power were omitted", omitted)
    warn("Sessions without a peak power have their mean power as power_kw", estimated)
    warn("Sessions with a missing, repeated or too long id have their start as session_id", renamed)
    return rows


def convert_uptime(guns: list[tuple[Port, Row]]) -> list[list[str]]:
    known = [(port, gun) for port, gun in guns if gun["uptime"]]
    warn("Ports without a known uptime were omitted from modules 3 and 4", [port[1] for port, gun in guns if not gun["uptime"]])
    warn("The uptime of these ports covers less than half of the time, because their state was mostly unknown",
         [port[1] for port, gun in known if Decimal(gun["unknown_minutes"]) > sum(Decimal(gun[f"{state}_minutes"]) for state in KNOWN_STATES)])
    # A report ends at its last record, so it can be slightly shorter than the requested year.
    warn("Module 3 requires twelve months, but these ports have another period",
         [port[1] for port, gun in known if not timedelta(days=364) <= span(gun["from"], gun["to"]) <= timedelta(days=367)])
    return [[*port, gun["from"], gun["to"], *uptime_cells(gun)] for port, gun in known]


def uptime_cells(gun: Row) -> list[str]:
    # The reports of release 0.6 have no adjusted figures.
    uptime = Decimal(gun.get("adjusted_uptime") or gun["uptime"])
    return [rounded(uptime * 100, ROUND_DOWN), gun.get("adjusted_outage_minutes", gun["outage_minutes"]), gun.get("excluded_minutes", "0")]


def without_data(ports: Iterable[Port], present: list[tuple[Port, Row]], columns: list[str]) -> list[list[str]]:
    """Return the empty rows with which EV-ChART expects a port to report that nothing happened."""
    return [[*port, *[""] * len(columns)] for port in sorted(set(ports) - {port for port, _ in present})]


def write(path: Path, columns: list[str], rows: list[list[str]]) -> None:
    if not rows:
        path.unlink(missing_ok=True)
        print(f"Warning: {path} was not written, because the report has no data for it.", file=sys.stderr)
        return
    with path.open("w", newline="", encoding="utf-8") as file:
        csv.writer(file).writerows([PORT_COLUMNS + columns, *rows])
    print(f"Wrote {len(rows)} rows to {path}.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--quarter", type=Path, required=True, help="Folder with the report of the quarter, for sessions and outages.")
    parser.add_argument("--year", type=Path, required=True, help="Folder with the report of the twelve months that end with the quarter, for the uptime.")
    parser.add_argument("--ports", type=Path, required=True, help=f"CSV file with the columns station, gun, {', '.join(PORT_COLUMNS)}.")
    parser.add_argument("--payment-method", required=True, help="Value of payment_method for all sessions.")
    parser.add_argument("--out", type=Path, required=True, help="Folder for module2.csv, module3.csv and module4.csv.")
    options = parser.parse_args()
    if not 0 < len(options.payment_method) <= TEXT_LENGTH_MAX:
        parser.error(f"--payment-method must have 1 to {TEXT_LENGTH_MAX} characters.")

    ports = read_ports(options.ports)
    guns = read_report(options.quarter / "guns.csv", ports)
    if not guns:
        sys.exit(f"{options.ports} names no connector of the report. Copy station and gun from a guns.csv written without --spreadsheet.")
    warn("Ports that the report of the quarter lacks were omitted", sorted(port[1] for port in set(ports.values()) - {port for port, _ in guns}))
    sessions = read_report(options.quarter / "sessions.csv", ports)
    outages = read_report(options.quarter / "outages.csv", ports)
    # A history of statuses does not show that a port had no sessions.
    ports_with_sessions = [port for port, gun in guns if gun["sessions"]]
    session_rows = convert_sessions(sessions, options.payment_method) + without_data(ports_with_sessions, sessions, SESSION_COLUMNS)
    uptime_rows = convert_uptime(read_report(options.year / "guns.csv", ports))
    outage_rows = [[*port, outage["start"], outage["minutes"]] for port, outage in outages]
    outage_rows += without_data((port for port, gun in guns if gun["uptime"]), outages, OUTAGE_COLUMNS)

    options.out.mkdir(parents=True, exist_ok=True)
    write(options.out / "module2.csv", SESSION_COLUMNS, session_rows)
    write(options.out / "module3.csv", UPTIME_COLUMNS, uptime_rows)
    write(options.out / "module4.csv", OUTAGE_COLUMNS, outage_rows)


if __name__ == "__main__":
    try:
        main()
    except (OSError, UnicodeDecodeError) as failure:
        sys.exit(f"Cannot read or write a file: {failure}")
