import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { formatTime } from "../../core/base/format.ts"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { pruned } from "../../server/devnet/simulated/faults/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { networkOf, transfers } from "../core/history/backtest/support.ts"
import { numbers, paying, timeOf } from "../core/runtime/backfill/support.ts"
import { news } from "../support/failpoints.ts"
import { graphqlData } from "../support/graphql.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { BIN, launchNode, temporaryFolder, writeFiles } from "../support/process.ts"
import { respond, startReceiver } from "../support/receiver.ts"
import { newDatabase } from "../support/shared-postgres.ts"
import { waitFor, waitUntil } from "../support/wait.ts"
import { arm, launchWithFailpoint } from "./failpoint-launch.ts"

/** Block N has a transfer of N, and the network starts at block 201. */
const setUp = Effect.fnUntraced(function* (databaseUrl?: string) {
  const folder = yield* temporaryFolder
  const chain = new SimulatedChain().mine(205, paying)
  const node = yield* simulatedNode(chain)
  const receiver = yield* startReceiver()
  yield* writeFiles(folder, {
    "networks/net.json": networkOf({ url: node.url, start: 201, poll_interval_ms: 200 }),
    "monitors/m.json": transfers,
    "monitors/divides.json": { ...transfers, id: "divides", predicate: "100 / (args.value - 190) > 1000" },
    "sinks/hook.json": { id: "hook", module: "webhook", config: { url: receiver.origin } },
  })
  const setting = { folder, variables: { DATABASE_URL: databaseUrl ?? `sqlite:${folder}/rows.db`, SEEDS_DIR: folder } }
  const server = yield* launchWithFailpoint(setting, null)
  const url = yield* server.url
  yield* waitForCheckpoint(url, "net", 205)
  const command = Effect.fnUntraced(function* (at: string, ...args: ReadonlyArray<string>) {
    const program = yield* launchNode([BIN, "backfill", ...args, "--url", at], { cwd: folder, env: {} })
    return { code: yield* program.ended, ...program.output }
  })
  return { chain, node, receiver, setting, server, url, command }
})

describe.concurrent("blockwatcher backfill", { timeout: 120_000 }, () => {
  for (const database of ["SQLite", "PostgreSQL"]) {
    it.live(
      `delivers each match once and in order across SIGKILLs on ${database}`,
      () =>
        Effect.gen(function* () {
          const { receiver, setting, server, url, command } = yield* setUp(
            database === "SQLite" ? undefined : yield* newDatabase,
          )
          const first = { point: "backfill:after", passing: 3, fate: "kill" } as const
          yield* arm(setting, server, first)
          const lost = yield* command(url, "m", "--from", "1", "--to", "200", "--sink", "hook")
          assert.strictEqual(lost.code, 1)
          assert.strictEqual(yield* server.ended, "SIGKILL")
          for (const point of ["backfill:before", "deliver:after"]) {
            const failpoint = { point, passing: 3, fate: "kill" } as const
            const next = yield* launchWithFailpoint(setting, failpoint)
            yield* waitUntil(`it comes to ${point}`, () => next.output.stderr.includes(news.reached(failpoint)))
            assert.strictEqual(yield* next.ended, "SIGKILL")
          }
          const last = yield* (yield* launchWithFailpoint(setting, null)).url
          const shown = yield* command(last, "m")
          assert.deepStrictEqual(
            [shown.code, shown.stdout],
            [0, "blocks 1 to 200: 200 matches for the feed and for hook\n"],
          )

          // An attempt whose outcome a kill has lost is repeated with the same id.
          const firsts = Effect.sync(() => [
            ...new Map(receiver.requests.map(({ headers, body }) => [headers["webhook-id"], `${body}`])).values(),
          ])
          const bodies = yield* waitFor("all are delivered", firsts, ({ length }) => length >= 200)
          assert.deepStrictEqual(
            bodies.map((body) => Number(JSON.parse(body).event.args.value)),
            numbers(1, 200),
          )
          const query = `{ matches(monitor: "m", first: 1000) { edges { cursor } } }`
          assert.lengthOf((yield* Effect.promise(() => graphqlData(last, query))).matches.edges, 205)
        }),
      { tags: [database] },
    )
  }

  it.live.each(["--send-unknown", "--send-match"])(
    "lists a match that the sink may have, and sends it with %s",
    (flag) =>
      Effect.gen(function* () {
        const { receiver, url, command } = yield* setUp()
        const ask = (query: string) => Effect.promise(() => graphqlData(url, query))
        receiver.next(respond(400))
        yield* ask(`mutation { backfillMonitor(id: "m", from: 204, to: 204, sinks: ["hook"]) { id } }`)
        yield* waitFor(
          "it has left a dead letter",
          ask(`{ sink(id: "hook") { backlog } monitor(id: "m") { backfill { state } } }`),
          ({ sink, monitor }) =>
            receiver.requests.length === 1 && sink.backlog === 0 && monitor.backfill.state === "DONE",
        )
        yield* ask(`mutation { discardDeadLetters(network: "net", sink: "hook") }`)
        const repair = ["m", "--from", "204", "--to", "204", "--sink", "hook"]
        const listed = yield* command(url, ...repair)
        assert.strictEqual(listed.code, 1)
        assert.match(listed.stdout, new RegExp(`${receiver.requests[0]!.headers["webhook-id"]} +204 +hook +DISCARDED`))
        const ids = flag === "--send-match" ? [String(receiver.requests[0]!.headers["webhook-id"])] : []
        assert.strictEqual((yield* command(url, ...repair, flag, ...ids)).code, 0)
        yield* receiver.waitUntil(({ length }) => length === 2)
      }),
  )

  it.live("is named by a recheck on a server with lists, and both take a period", () =>
    Effect.gen(function* () {
      const { chain, setting, url, command } = yield* setUp()
      const recheck = Effect.fnUntraced(function* (last: string) {
        const args = [BIN, "recheck", "--network", "net", "--last", last, "--url", url]
        const { ended, output } = yield* launchNode(args, { cwd: setting.folder, env: {} })
        return { code: yield* ended, ...output }
      })
      assert.strictEqual((yield* recheck("2")).stdout, "blocks 204 to 205: 2 checked, 0 missed matches found\n")
      yield* Effect.promise(() => graphqlData(url, `mutation { putList(input: { id: "l", values: [] }) { id } }`))
      assert.match((yield* recheck("2")).stdout, /joined its list.*backfill/)
      // Blocks are 12 seconds apart.
      assert.match((yield* recheck("36s")).stdout, /^blocks 203 to 205: 3 checked/)
      const [from, to] = [100, 109].map((block) => new Date(timeOf(chain, block)).toISOString())
      const dated = yield* command(url, "m", "--from", from!, "--to", to!)
      assert.strictEqual(dated.stdout, "blocks 100 to 109: 10 matches for the feed\n")
      assert.include(dated.stderr, "The period begins at block 100.")
      assert.include(dated.stderr, `from ${formatTime(timeOf(chain, 100))} to ${formatTime(timeOf(chain, 109))}.`)
      assert.match((yield* recheck("36 seconds")).stdout, /^blocks 203 to 205: 3 checked/)
      const pasted = from!.replace("T", " ").replace("Z", "+00")
      assert.match((yield* command(url, "m", "--from", pasted, "--to", "latest")).stdout, /^blocks 100 to 205/)
      for (const [args, message] of [
        [["--from", "yesterday"], "expected a block's number, a day such as"],
        [["--last", "soon"], "expected a number of blocks, such as 5000, or a duration"],
        [["--last", "1d", "--from", "1"], "give either --last"],
        [["--last", "2", "days"], "days"],
        [["--again"], "--again needs --from or --last"],
      ] as const) {
        const { code, stderr } = yield* command(url, "m", ...args)
        assert.strictEqual(code, 1)
        assert.include(stderr, message)
      }
    }),
  )

  it.live("lists failures of the predicate and the blocks that no node serves, and can be cancelled", () =>
    Effect.gen(function* () {
      const { node, url, command } = yield* setUp()
      const failing = yield* command(url, "divides", "--from", "180")
      assert.strictEqual(failing.code, 1)
      assert.include(failing.stdout, "division by zero")

      node.misbehave(pruned(20, "an error"))
      const gaps = yield* command(url, "m", "--from", "1")
      assert.strictEqual(gaps.code, 1)
      assert.match(gaps.stdout, /^blocks 1 to 205: 181 matches for the feed\n\nNOT READ +REASON\n1 to 19 /)
      assert.include(gaps.stderr, "matches may be missing: blocks 1 to 19 could not be read")

      const start = `mutation { pauseSink(id: "hook") { id } backfillMonitor(id: "m", from: 50, sinks: ["hook"]) { id } }`
      yield* Effect.promise(() => graphqlData(url, start))
      const cancelled = yield* command(url, "m", "--cancel", "--json")
      assert.strictEqual(cancelled.code, 0)
      assert.deepInclude(JSON.parse(cancelled.stdout), { state: "CANCELLED", next: "50", matches: 0, skipped: [] })
    }),
  )
})
