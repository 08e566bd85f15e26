# syntax=docker/dockerfile:1
# The image of one node (see docs/deployment.md#docker-compose). Build it from the repository root:
# docker build --build-arg TIME_ZONE=Europe/Berlin -f deploy/containers/Dockerfile -t analytics-actors .
FROM --platform=$BUILDPLATFORM mcr.microsoft.com/dotnet/sdk:11.0 AS build
ARG TARGETARCH
WORKDIR /source
COPY . .
RUN --mount=type=cache,target=/root/.nuget/packages \
    case "$TARGETARCH" in amd64) runtime=linux-x64 ;; arm64) runtime=linux-arm64 ;; *) echo "Unsupported architecture $TARGETARCH. Use amd64 or arm64." >&2; exit 1 ;; esac \
    && dotnet publish src/Analytics.Actors.Tool -c Release -r "$runtime" --self-contained -o /program --nologo \
    && rm -f /program/*.pdb /program/Analytics.*.xml /program/analytics.xml

FROM debian:12-slim
LABEL org.opencontainers.image.title="Analytics.Actors" \
      org.opencontainers.image.description="One node of Analytics.Actors, a stream processor for EV charging data" \
      org.opencontainers.image.licenses="Apache-2.0"
# Python runs modules, and openssl generates tokens and certificates. .NET and librdkafka link to the libraries.
RUN apt-get update \
    && apt-get install -y --no-install-recommends ca-certificates curl libssl3 libstdc++6 openssl python3 tzdata \
    && rm -rf /var/lib/apt/lists/* \
    && useradd --uid 10001 --no-create-home --home-dir /var/lib/analytics --shell /usr/sbin/nologin analytics \
    && install -d -m 0750 -o analytics -g analytics /var/lib/analytics \
    && install -d /etc/analytics/modules
COPY --from=build /program /opt/analytics
COPY cluster-config/production.json cluster-config/pipeline.json cluster-config/pipeline.ocpp.json \
     cluster-config/node.schema.json cluster-config/pipeline.schema.json /etc/analytics/
# A node takes a pipeline that is dated to 1970 for a shipped one, and does not apply it over the stored pipeline.
ARG TIME_ZONE
RUN sed -i "s|^  \"timeZone\": .*|  \"timeZone\": \"${TIME_ZONE:?Pass the time zone of your stations: --build-arg TIME_ZONE=Europe/Berlin}\",|" \
    /etc/analytics/pipeline.json /etc/analytics/pipeline.ocpp.json \
    && touch -d @0 /etc/analytics/pipeline.json /etc/analytics/pipeline.ocpp.json
ENV PATH=/opt/analytics:$PATH \
    PYTHONDONTWRITEBYTECODE=1
USER 10001:10001
WORKDIR /var/lib/analytics
# API and dashboard, metrics, cluster transport, gRPC.
EXPOSE 8000 8001 8002 50051
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s --retries=6 \
    CMD ["curl", "-fsS", "-o", "/dev/null", "http://127.0.0.1:8000/health/ready"]
ENTRYPOINT ["analytics"]
CMD ["node", "--config", "/etc/analytics/production.json"]
