def peak(station_id: str, data: dict[str, list[float]]) -> dict[str, float]:
    return {"peakKw": max(data["kw"])}
