# In the repository's root: docker build -f deploy/Dockerfile -t synod .
ARG NODE_VERSION=26

FROM node:${NODE_VERSION}-bookworm AS build
WORKDIR /src
COPY . .
RUN npm ci && npm pack && npm install --global --prefix /opt/synod ./synod-*.tgz

FROM node:${NODE_VERSION}-bookworm-slim
COPY --from=build /opt/synod /opt/synod
ENV PATH=/opt/synod/bin:$PATH
RUN install -d -o 1000 -g 1000 -m 700 /var/lib/synod
# A number, so that Kubernetes can verify runAsNonRoot.
USER 1000:1000
WORKDIR /var/lib/synod
VOLUME /var/lib/synod
EXPOSE 7001 8001
# The commands are synod-kv-server, synod-paxos-server, synod-register-server and synod.
ENTRYPOINT []
CMD ["synod", "--help"]
