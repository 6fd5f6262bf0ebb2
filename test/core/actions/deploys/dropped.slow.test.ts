/* A deploy drops an action, and does not list it in `retired`. */
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { startTeam } from "../../../released/deploys/team.ts"
import { runCommand } from "../../../released/command.ts"
import { newDatabase, sharedPostgres } from "../../../support/shared-postgres.ts"
import { wait, waitFor } from "../../../support/wait.ts"

const ROOT = join(import.meta.dirname, "../../../..")
const DELIVERIES = 100_000

/** Copies the one signup and its delivery, because emits would take a minute. PostgreSQL then needs new statistics. */
const COPY_SIGNUP = `with copies as (
    insert into blockwatcher_events (id, type, version, encoding, payload, traceparent, depth, created_at)
    select gen_random_uuid(), type, version, encoding, payload, traceparent, depth, created_at
    from blockwatcher_events, generate_series(2, ${DELIVERIES}) where type = 'signup' returning seq)
  insert into blockwatcher_action_deliveries (event_seq, action, state, attempts, due, created_at)
  select seq, action, state, attempts, due, created_at from copies, blockwatcher_action_deliveries where action = 'audit'`

/** A team whose `trade` lets a process pay a withdrawal, credit deposits, and revert one after a fork. */
const startTrading = Effect.gen(function* () {
  const urls = { runtime: yield* newDatabase, store: yield* newDatabase }
  let chain: ReadonlyArray<number> = [0]
  const team = yield* startTeam({ server: yield* sharedPostgres, urls, chain, date: "2026-01-01" })
  const paid: Array<number> = []
  const credited: Array<number> = []

  const trade = Effect.fnUntraced(function* ({ emit, read }: Effect.Success<ReturnType<typeof team.start>>) {
    const withdrawal = 100 * (paid.length + 1)
    paid.push(withdrawal)
    yield* emit("withdrawal", withdrawal)
    yield* team.untilEntries("paid", paid)
    assert.lengthOf(team.keysOf(withdrawal), 1)

    // Each block has a deposit of its label, which the next block confirms.
    const tip = chain.at(-1)!
    yield* read([...chain, tip + 1, tip + 2])
    credited.push(...(tip === 0 ? [] : [tip]), tip + 1)
    yield* team.untilEntries("credited", credited)
    chain = [...chain, tip + 3, tip + 4, tip + 5]
    yield* read(chain)
    credited.push(-(tip + 1), tip + 3, tip + 4)
    yield* team.untilEntries("credited", credited)
  })
  return { ...team, trade }
})

it.live("100,000 deliveries of a dropped action cost one warning, and hold nothing back", () =>
  Effect.gen(function* () {
    const { start, trade, sql } = yield* startTrading
    const previous = yield* start({ actions: ["pay", "credit", "audit"] })
    yield* Effect.all([trade(previous), previous.assertQuiet, previous.stop])

    const current = yield* start({ actions: ["pay", "credit"] })
    const { url, output, ask, emit, skip } = current
    const assertOnlyWarned = Effect.gen(function* () {
      yield* trade(current)
      const faults = [{ code: "action_missing", resource: "audit", severity: "WARNING" }]
      yield* waitFor("there is one warning", ask("{ faults { code resource severity } }"), (now) =>
        isDeepStrictEqual(now, { faults }),
      )
      for (const path of ["/healthz", "/readyz"]) {
        const response = yield* wait(() => fetch(new URL(path, url), { headers: { connection: "close" } }))
        assert.strictEqual(response.status, 200)
      }
      const flags = ["--network", "eth", "--action", "credit", "--from", "1", "--grace", "0", "--url", url]
      yield* runCommand(ROOT, ["reconcile", ...flags], {}, 0)
    })
    const countOf = (action: string, state: string) =>
      Effect.map(
        sql(
          `select count(*)::int from blockwatcher_action_deliveries where action = '${action}' and state = '${state}'`,
        ),
        ([{ count }]: any): number => count,
      )

    yield* Effect.all([emit("signup", 1), sql(COPY_SIGNUP), sql("analyze")])
    assert.strictEqual(yield* countOf("audit", "waiting"), DELIVERIES)
    yield* assertOnlyWarned

    yield* skip("1 hour")
    yield* waitFor("they have all failed", countOf("audit", "failed"), (count) => count === DELIVERIES)
    yield* sql("analyze")
    yield* assertOnlyWarned

    yield* skip("8 days")
    yield* waitFor("the paid withdrawals are removed", countOf("pay", "succeeded"), (count) => count === 0)
    assert.strictEqual(yield* countOf("audit", "failed"), DELIVERIES)
    const logged = (output.stdout + output.stderr).split("\n").filter((line) => /audit|unknown_action/.test(line))
    assert.lengthOf(logged, 2, "one line for the signups, and one for the matches")
  }),
)
