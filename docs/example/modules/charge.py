def charge(station_id: str, data: dict[str, float]) -> dict[str, float]:
    return {"cost": data["peakKw"] * data["pricePerKw"]}
