/* A program that was written for 0.10.0 drops an action in its upgrade, and declares nothing. */
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { wait, waitFor } from "../support/wait.ts"
import { isInHistory } from "./checkout.ts"
import { ReleasedProgram, startHistory } from "./deploys/history.ts"
import { runCommand } from "./surface.ts"

const DELIVERIES = 100_000

/** Copies the one signup and its delivery, because emits would take a minute. PostgreSQL then needs new statistics. */
const COPY_SIGNUP = `with copies as (
    insert into blockwatcher_events (id, type, version, encoding, payload, traceparent, depth, created_at)
    select gen_random_uuid(), type, version, encoding, payload, traceparent, depth, created_at
    from blockwatcher_events, generate_series(2, ${DELIVERIES}) where type = 'signup' returning seq)
  insert into blockwatcher_action_deliveries (event_seq, action, state, attempts, due, created_at)
  select seq, action, state, attempts, due, created_at from copies, blockwatcher_action_deliveries where action = 'audit'`

it.live.skipIf(!isInHistory("0.10.0"))(
  "100,000 deliveries of a dropped action cost one warning, and hold nothing back",
  () =>
    Effect.gen(function* () {
      const { start, startReleased, trade, sql } = yield* startHistory
      const ledgers = ["paid", "credited"] as const
      const released = yield* startReleased({ actions: ["pay", "credit", "audit"] })
      yield* Effect.all([trade(ledgers, released), released.assertQuiet, released.stop])

      const current = yield* start({ actions: ["pay", "credit"] })
      const { url, output, ask, emit, skip } = current
      const assertOnlyWarned = Effect.gen(function* () {
        yield* trade(ledgers, current)
        const faults = [{ code: "action_missing", resource: "audit", severity: "WARNING" }]
        yield* waitFor("there is one warning", ask("{ faults { code resource severity } }"), (now) =>
          isDeepStrictEqual(now, { faults }),
        )
        for (const path of ["/healthz", "/readyz"]) {
          const response = yield* wait(() => fetch(new URL(path, url), { headers: { connection: "close" } }))
          assert.strictEqual(response.status, 200)
        }
        const flags = ["--network", "eth", "--action", "credit", "--from", "1", "--grace", "0", "--url", url]
        yield* runCommand(join(import.meta.dirname, "../.."), ["reconcile", ...flags], {}, 0)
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
    }).pipe(Effect.provide(ReleasedProgram.layerOf("0.10.0"))),
)
