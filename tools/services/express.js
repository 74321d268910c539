// The service of main.go, on Express and prom-client. No series names its version.
// Usage: node express.js PORT VERSION BEHAVIOR
const [port, , behavior] = process.argv.slice(2);
if (behavior === "dead") process.exit(1);
process.stdin.on("end", () => process.exit(0)).resume();

const app = require("express")();
app.use(require("express-prom-bundle")({
  includePath: true,
  buckets: [0.01, 0.1, 0.5, 1, 2.5, 5, 10],
  promClient: { collectDefaultMetrics: { eventLoopMonitoringPrecision: 1000 } },
}));

let n = 0;
app.get("/orders", (_, response) => {
  n++;
  if (behavior === "hung") return;
  if (behavior === "errors" && n % 3 === 0) response.status(500).end();
  else if (behavior === "slow" && n % 2 === 0) setTimeout(() => response.end(), 6000);
  else if (n % 20 === 0) setTimeout(() => response.end(), 1100);
  else setTimeout(() => response.end(), 150);
});
app.get("/healthz", (_, response) => response.end());
app.listen(port, "127.0.0.1", (error) => {
  if (error) throw error;
  if (behavior === "crashing") setTimeout(() => process.exit(1), 8000);
});
