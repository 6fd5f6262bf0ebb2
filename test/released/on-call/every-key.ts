import { TOKEN, TRANSFER } from "../chain.ts"
import { BITCOIN_ADDRESS, CONFIGS, SOLANA_ADDRESS } from "./resources.ts"

const headers = { "x-key": "env:URL" }
const nodes = { urls: ["env:URL"], login: "user:password", headers, timeout_ms: 1000, requests_per_second: 5, start: 1 }
const abi_services = { sourcify_url: "env:URL", etherscan_url: "env:URL", etherscan_key: "key" }
const posted = { url: "env:URL", body: { query: "{ a }" }, items: "", id: ["a", "b"], next_link: true, max_bytes: 1000 }

const networks = [
  { id: "btc", module: "bitcoin-rpc", config: { ...nodes, chain: "bitcoin", confirmations: 1, poll_interval_ms: 100 } },
  { id: "sol", module: "solana-rpc", config: { ...nodes, chain: "mainnet", whole_blocks: true } },
  { id: "posted", module: "http-json", config: posted },
  {
    id: "named",
    module: "evm-rpc",
    config: { chain_id: 31_337, url: "env:URL", abi_services },
    names: { [TOKEN]: "Gold" },
    explorer: "https://explorer.example.com",
  },
]

const transfers = { kind: "event", address: TOKEN, event: TRANSFER }
const labels = { team: "security" }
const tokens = { owner: SOLANA_ADDRESS, account: SOLANA_ADDRESS, mint: [SOLANA_ADDRESS] }

const monitors = [
  { network: "btc", selector: { kind: "output", to: BITCOIN_ADDRESS, min_value: "1", coinbase: true } },
  { network: "btc", selector: { kind: "block" } },
  { network: "sol", selector: { kind: "native_balance", address: SOLANA_ADDRESS, direction: "out", min_value: "1" } },
  { network: "sol", selector: { kind: "token_balance", ...tokens, direction: "in" } },
  { selector: { kind: "state", every: "60s", reads: { there: { network: "networks-1", balance: TOKEN } } } },
  { title: "Gold moved", severity: "critical", labels, message: "{{ event.args.value | units(6) }}" },
  { gate: { type: "threshold", count: 2, window: "1h", distinct: "args.from" } },
  { gate: { type: "sum", of: "args.value", above: "units('5', 6)", window: "1h" } },
  { gate: { type: "absence", window: "1h", repeat: "1d" } },
].map((monitor, i) => Object.assign({ id: `routed-${i}`, network: "named", selector: transfers }, monitor))

const sinks = (url: string) => {
  const { host } = new URL(url)
  const login = { username: "user", password: "password" }
  const configs: ReadonlyArray<readonly [string, object]> = [
    ...["slack", "discord", "teams"].map((module) => [module, { url }] as const),
    ["slack", { ...CONFIGS.slack, api_url: url }],
    ["telegram", { ...CONFIGS.telegram, api_url: url, thread_id: 7 }],
    ["pagerduty", { ...CONFIGS.pagerduty, api_url: url }],
    ["alertmanager", { urls: [url], headers }],
    ["email", { url: `smtp://${host}`, from: "watcher@example.com", to: ["team@example.com"] }],
    ["ntfy", { url: `${url}/topic`, token: "tk_released" }],
    ["nats", { urls: [`nats://${host}`], subject: "chain.matches", token: "released", tls: true }],
    ["amqp", { urls: [`amqp://${host}`], exchange: "chain", routing_key: "matches", ...login }],
    ["kafka", { urls: [`kafka://${host}`], topic: "matches", sasl_mechanism: "SCRAM-SHA-256", ...login }],
    ["webhook", { url: "env:URL", rate_limit: { max_requests: 1, window_ms: 1000 } }],
    ["log", { format: "message" }],
  ]
  return configs.map(([module, config], i) => ({ id: `${module}-${i}`, module, config }))
}

const match = { severity: "critical", labels, networks: ["named"], monitors: monitors.map(({ id }) => id) }

/** Seed files with the plugins and keys that c8cbbf5 added. */
export const onCallSeeds = (url: string) => ({
  "networks/on-call.json": networks,
  "monitors/on-call.json": monitors,
  "sinks/on-call.json": sinks(url),
  "routes/pages.json": { id: "pages", match, sinks: ["slack-0"] },
  "silences/quiet.json": { id: "quiet", match, sinks: ["slack-0"], until: "2090-01-01T00:00:00Z", comment: "Planned" },
})
