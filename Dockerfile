# The image of lvs-operator, for amd64 and arm64:
#   docker buildx build --platform linux/amd64,linux/arm64 --tag lvs-operator:TAG .
# "npm run release" builds the same image without Docker. It reads the Debian release, the packages and the settings from this
# file, and calls tools/assemble-image.ts too.
FROM node:26-trixie-slim AS build
RUN apt-get update && apt-get install --yes --no-install-recommends bird2 haproxy iproute2 iptables keepalived libatomic1 nftables
WORKDIR /build
COPY .npmrc package.json package-lock.json ./
COPY tools/prepare-package.mjs tools/
RUN npm ci
COPY . .
RUN node_modules/node/bin/node tools/assemble-image.ts /image

FROM scratch
COPY --from=build /image /
ENV PATH=/usr/sbin:/usr/bin
# A director needs root, with NET_ADMIN and NET_RAW and nothing else; the chart says so.
USER 65532:65532
ENTRYPOINT ["/usr/bin/node", "/usr/lib/lvs-operator/lvs-operator.mjs"]
CMD ["--help"]
