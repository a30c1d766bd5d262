# GoReleaser builds this image around the binary of a release: see .goreleaser.yaml.
# docker run --rm --user "$(id -u):$(id -g)" -v "$PWD:/work" IMAGE plan prod
FROM debian:bookworm-slim

# apply -changed needs git, and the jobs in .gitlab/ballast.yml also need curl.
# Without safe.directory, git refuses a checkout that another user owns, as in most CI systems.
RUN apt-get update && \
    apt-get install --yes --no-install-recommends ca-certificates curl git && \
    rm -rf /var/lib/apt/lists/* && \
    git config --system safe.directory '*' && \
    useradd --uid 65532 --key UID_MAX=65532 --create-home ballast && \
    install -d -o ballast /work

COPY ballast /usr/local/bin/
COPY bin/THIRD_PARTY_LICENSES.txt /usr/share/doc/ballast/

USER 65532
WORKDIR /work
ENTRYPOINT ["ballast"]
