# Set HUBBUB_PROMETHEUS in Grafana's environment to the Prometheus URL, such as http://127.0.0.1:9095.
# The source has its own name and is not the default, so that it leaves Grafana's other sources alone.
apiVersion: 1
datasources:
  - name: Hubbub
    type: prometheus
    uid: hubbub
    access: proxy
    url: ${HUBBUB_PROMETHEUS}
    jsonData:
      # Must equal the job's scrape_interval.
      timeInterval: 15s
