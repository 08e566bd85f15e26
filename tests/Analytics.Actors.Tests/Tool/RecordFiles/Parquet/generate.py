"""Writes the Parquet files of ParquetInputTests into this folder. It needs pyarrow and duckdb, and was run with pyarrow 25.0.0 and DuckDB 1.5.1."""

from __future__ import annotations

import importlib
import json
import uuid
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from pathlib import Path
from typing import Any

# The libraries are imported by name, because the type checker runs without them.
pa: Any = importlib.import_module("pyarrow")
pq: Any = importlib.import_module("pyarrow.parquet")
duckdb: Any = importlib.import_module("duckdb")

FOLDER = Path(__file__).parent
AT = datetime(2024, 1, 13, 1, 2, 3, 456789)
BEFORE_1970 = datetime(1969, 12, 31, 23, 59, 59, 500000)
GUNS = pa.list_(pa.struct([("gunNo", pa.string()), ("gunKw", pa.float32())]))


def all_types() -> Any:
    """Return three rows. The second row is null in every column."""
    columns = {
        "flag": (pa.bool_(), True, False),
        "int8": (pa.int8(), -128, 127),
        "uint32": (pa.uint32(), 2**32 - 1, 0),
        "int64": (pa.int64(), -2**63, 2**63 - 1),
        "uint64": (pa.uint64(), 2**64 - 1, 1),
        "half": (pa.float16(), 1.5, 65504.0),
        "float": (pa.float32(), 0.1, float("nan")),
        "double": (pa.float64(), -1234.5, 1e300),
        "price": (pa.decimal128(9, 2), Decimal("-0.05"), Decimal("1200.00")),
        "meter": (pa.decimal128(38, 3), Decimal("12345678901234567890123456789012345.678"), Decimal("-1.5")),
        "text": (pa.string(), "007", "Süd 上海"),
        "bytes": (pa.binary(), b"A1", b"B2"),
        "uuid": (pa.uuid(), uuid.UUID("00112233-4455-6677-8899-aabbccddeeff").bytes, bytes(16)),
        "day": (pa.date32(), date(2024, 1, 13), date(1, 1, 1)),
        "opens": (pa.time32("ms"), time(8, 30), time(23, 59, 59, 999000)),
        "closes": (pa.time64("us"), time(0, 0, 0, 1), time(22)),
        "local": (pa.timestamp("us"), AT, BEFORE_1970),
        "utc": (pa.timestamp("ns", "UTC"), AT, BEFORE_1970),
        "flags": (pa.list_(pa.bool_()), [True, None, False], []),
        "guns": (GUNS, [{"gunNo": "01", "gunKw": 7.5}, None], []),
        "site": (pa.struct([("name", pa.string()), ("kw", pa.list_(pa.int32()))]), {"name": "a", "kw": [1, 2]}, {"name": None, "kw": None}),
    }
    return pa.table({name: pa.array([first, None, last], kind) for name, (kind, first, last) in columns.items()})


def write(name: str, table: Any, **options: Any) -> None:
    pq.write_table(table, FOLDER / f"{name}.parquet", **{"write_statistics": False, "store_schema": False, **options})


def write_all_types() -> None:
    table = all_types()
    write("pyarrow", table, store_schema=True)
    write("pages-v2", table, data_page_version="2.0", compression="zstd", store_decimal_as_integer=True, write_page_checksum=True)
    write("old-lists", table, compression="gzip", use_compliant_nested_type=False, row_group_size=2)
    encodings = {
        **dict.fromkeys(["int8", "uint32", "int64", "uint64", "day", "opens", "closes", "local", "utc"], "DELTA_BINARY_PACKED"),
        **dict.fromkeys(["half", "float", "double", "price"], "BYTE_STREAM_SPLIT"),
        "flag": "RLE", "text": "DELTA_BYTE_ARRAY", "meter": "DELTA_BYTE_ARRAY", "bytes": "DELTA_LENGTH_BYTE_ARRAY",
    }
    write("delta", table, compression="lz4", use_dictionary=False, column_encoding=encodings)
    database = duckdb.connect()
    database.register("source", table.set_column(table.column_names.index("half"), "half", table["half"].cast(pa.float32())))
    for name, query, options in [
        ("duckdb", "FROM source", "COMPRESSION brotli"),
        ("duckdb-v2", "SELECT * REPLACE (uint32::BIGINT AS uint32) FROM source", "PARQUET_VERSION v2"),
        ("duckdb-invalid", "SELECT uint32 FROM source", "PARQUET_VERSION v2"),
    ]:
        database.execute(f"COPY ({query}) TO '{FOLDER / name}.parquet' ({options})")


def write_special_cases() -> None:
    rows = range(3000)
    pages = {
        "flag": [True for _ in rows], "sparse": [None if row % 7 == 0 else row % 3 == 0 for row in rows],
        "ids": [[f"S{row % 5}"] * (row % 4) for row in rows],
    }
    write("many-pages", pa.table(pages), data_page_version="2.0", data_page_size=64, write_batch_size=333, row_group_size=2000, compression="zstd")
    pandas = {"pandas": json.dumps({"columns": [{"field_name": "local", "pandas_type": "datetime"}], "attributes": {"limit": float("nan")}})}
    times = pa.table({"local": [AT, BEFORE_1970], "spark": [datetime(9999, 12, 31), datetime(1500, 1, 1)]}, metadata=pandas)
    write("int96", times, use_deprecated_int96_timestamps=True, store_schema=True)
    durations = {unit: pa.array([timedelta(minutes=90), timedelta(seconds=-1)], pa.duration(unit)) for unit in ("s", "ms", "us", "ns")}
    durations["fastparquet"] = durations["us"].view(pa.time64("us"))
    pandas = {"pandas": json.dumps({"columns": [{"field_name": "fastparquet", "pandas_type": "timedelta64"}]})}
    write("durations", pa.table({**durations, "count": [5_400_000, -1]}, metadata=pandas), store_schema=True)
    skipped = {"map": pa.array([[("a", 1)]], pa.map_(pa.string(), pa.int32())), "matrix": [[[1]]], "blob": [b"\xff\x00"], "none": [None], "kw": [1.5]}
    write("skipped", pa.table(skipped))
    write("far-future", pa.table({"at": pa.array([0, 2**62], pa.timestamp("us"))}))
    power = {
        "StationId": [7, 8], "At": pa.array([datetime(2024, 1, 13, 1), datetime(2024, 1, 13)], pa.timestamp("ms", "UTC")), "Kw": [None, Decimal("1.25")],
        "Guns": pa.array([[{"gunNo": "01", "gunKw": 0.1}, {"gunNo": "02"}], None], GUNS),
    }
    write("power", pa.table(power))


if __name__ == "__main__":
    write_all_types()
    write_special_cases()
