# Build beside a tarball of `npm run release`:
#   docker build -f deploy/Dockerfile -t themis:0.6.0 .
ARG BASE=node:26-slim
FROM ${BASE}
COPY themis-engine-*.tgz /tmp/themis.tgz
RUN npm install --global --ignore-scripts /tmp/themis.tgz \
  && npm cache clean --force \
  && rm /tmp/themis.tgz \
  && install -d -o 1000 -g 1000 /data
# Only root can write the package's cache of bytecode. A store's first two runs fill it.
RUN themis put key value --dir /tmp/store \
  && themis put key value --dir /tmp/store \
  && rm -r /tmp/store
USER 1000:1000
VOLUME /data
EXPOSE 7101 9101
ENTRYPOINT ["themis"]
CMD ["--help"]
