import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { anvil } from "../support/anvil.ts"
import { graphqlData } from "../support/graphql.ts"
import { startServe, temporaryFolder, writeFiles } from "../support/process.ts"
import { startReceiver } from "../support/receiver.ts"
import { waitFor } from "../support/wait.ts"
import { choices, isSoak } from "../support/seed.ts"

const WALLET = "0xAb5801a7D398351b8bE11C439e05C5B3259aeC9B"
const LOW_SAMPLES = isSoak ? 10_000 : 0
const SAMPLES_PER_KILL = 400
const MINED_AT_ONCE = 100

const MATCHES = `query ($monitor: ID) { matches(monitor: $monitor) { edges { node { id event alert { status key since id reason } } } } }`
const PROGRESS = "{ networks { checkpoint { cursor { primary } } } monitors { error } }"

it.live(
  "a server fires and resolves alerts on a real node, once each, however often it is killed",
  () =>
    Effect.gen(function* () {
      // Later forks add to the state with every block, which slows a long chain down.
      const node = yield* anvil(["--timestamp", "1700000000", "--prune-history", "256", "--hardfork", "shanghai"])
      const receiver = yield* startReceiver()
      const cwd = yield* temporaryFolder
      const monitor = { network: "net", sinks: ["hook"] }
      yield* Effect.promise(async () => {
        await node.client.setBlockTimestampInterval({ interval: 10 })
        await node.mine(150)
      })
      yield* writeFiles(join(cwd, "seeds"), {
        "networks/net.json": {
          id: "net",
          module: "evm-rpc",
          config: { url: node.url, chain_id: 31337, confirmations: 0, poll_interval_ms: 100, start: 2 },
        },
        "sinks/hook.json": {
          id: "hook",
          module: "webhook",
          config: { url: receiver.origin, body_template: "{{ monitor }} {{ alert.status }} {{ alert.id }}" },
        },
        "lists/wallets.txt": WALLET,
        "monitors/quiet.json": {
          ...monitor,
          id: "quiet",
          selector: { kind: "event", event: "event Ping()" },
          gate: { type: "absence", window: "1m" },
        },
      })
      const serve = startServe(
        { EGRESS_ALLOW: "127.0.0.1/32", SEEDS_DIR: join(cwd, "seeds"), DATABASE_URL: "sqlite:db.sqlite" },
        { cwd },
      )
      let server = yield* serve
      const ask = (query: string, variables = {}) => Effect.promise(() => graphqlData(server.url, query, variables))
      const matchesOf = (id: string, count: number, step = Effect.void) =>
        waitFor(
          `${id} has ${count} matches`,
          Effect.map(Effect.andThen(step, ask(MATCHES, { monitor: id })), ({ matches }): Array<any> =>
            matches.edges.map((edge: any) => edge.node),
          ),
          (found) => found.length >= count,
        )
      const mine = (blocks: number) => Effect.promise(() => node.mine(blocks))

      const [absence] = yield* matchesOf("quiet", 1)
      const due = yield* Effect.promise(() => node.client.getBlock({ blockNumber: 8n }))
      assert.deepStrictEqual(absence.event.block, { number: 8, hash: due.hash, timestamp: Number(due.timestamp) })
      assert.strictEqual(Date.parse(absence.alert.since), (Number(due.timestamp) - 70) * 1000)

      const selector = { kind: "state", every: 1, each: { list: "wallets" }, reads: { gas: { balance: "$key" } } }
      const input = { ...monitor, id: "gas", selector, predicate: "reads.gas != 10", gate: { type: "EDGE", by: "key" } }
      const { putMonitor } = yield* ask(
        "mutation ($input: MonitorInput!) { putMonitor(input: $input) { gate { type windowMs window } } }",
        { input },
      )
      assert.deepStrictEqual(putMonitor.gate, { type: "EDGE", windowMs: 0, window: null })
      yield* matchesOf("gas", 1, mine(1))
      const { between } = choices(1)
      for (let samples = 0; samples < LOW_SAMPLES; samples += MINED_AT_ONCE) {
        yield* mine(MINED_AT_ONCE)
        if (samples % SAMPLES_PER_KILL === 0) {
          yield* Effect.delay(server.kill, between(0, 400))
          server = yield* serve
        }
        const head = Number(yield* Effect.promise(() => node.client.getBlockNumber()))
        const { monitors } = yield* waitFor(
          "the samples are read",
          ask(PROGRESS),
          ({ networks }) => Number(networks[0].checkpoint?.cursor.primary) >= head,
        )
        for (const { error } of monitors) assert.isNull(error)
      }
      for (const value of [10n, 1n]) yield* Effect.promise(() => node.send([{ to: WALLET, value }]))
      yield* matchesOf("gas", 3)
      yield* ask(`mutation { changeList(id: "wallets", remove: ["${WALLET}"]) { count } }`)
      const found = yield* matchesOf("gas", 4)
      assert.deepStrictEqual(
        found.map(({ alert }) => [alert.status, alert.key, alert.id, alert.reason]),
        [
          ["FIRING", WALLET, found[0].id, null],
          ["RESOLVED", WALLET, found[0].id, null],
          ["FIRING", WALLET, found[2].id, null],
          ["RESOLVED", WALLET, found[2].id, "key_removed"],
        ],
      )
      const bodies = () => new Set(receiver.requests.map(({ body }) => String(body)))
      yield* server.waitUntil("the last match is delivered", () => bodies().has(`gas resolved ${found[2].id}`))
      assert.strictEqual(bodies().size, 5)
    }),
  isSoak ? 1_200_000 : 300_000,
)
