import { readFileSync } from "node:fs"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { toDefinition } from "../../../../core/definitions/seeds/keys.ts"
import { assertMonitor } from "../../../../core/index.ts"
import { layerSqlite } from "../../../../core/storage/sqlite/layer.ts"
import { documentedResource } from "../../../support/code-blocks.ts"
import { makeStepper } from "./stepper.ts"

const page = readFileSync(new URL("../../../../docs/reference/gates.md", import.meta.url), "utf8")
const TABLE =
  /^With `(\{ "type": "(?:sum|edge|absence)".*?\})`(?: and the predicate `(.*)`)?:\n\n.*\n.*\n((?:\|.*\n)+)/gm
const VERBS = { firing: "fires", resolved: "resolves" }

it.live("the cases of sum, edge and absence in docs/reference/gates.md give the matches that they list", () =>
  Effect.gen(function* () {
    const tables = [...page.matchAll(TABLE)]
    assert.lengthOf(tables, 7)
    let networks = 0
    for (const [, gate, predicate = null, rows] of tables) {
      for (const row of rows!.trim().split("\n")) {
        const [, given, expected] = row.split(/ ?\| /)
        const events = [...given!.matchAll(/(?:(\d+) at )?(\d+)/g)]
        const { chain, read, matches } = yield* makeStepper(`n${networks++}`, [
          toDefinition({ predicate, gate: JSON.parse(gate!) }).input,
        ])
        for (let time = 0; time <= 100; time++) {
          chain.add(
            time,
            events.flatMap(([, value = 0, at]) => (Number(at) === time ? [{ key: "", value: Number(value) }] : [])),
          )
        }
        yield* read()
        const found = (yield* matches).map(
          ({ alert, sum, time }) =>
            `${alert?.update ? "updates" : alert ? VERBS[alert.status] : `sum ${sum}`} at ${time! / 1000}`,
        )
        assert.strictEqual(found.join(", ") || "none", expected, row)
      }
    }
  }).pipe(Effect.provide(layerSqlite({ path: ":memory:" }))),
)

it("the monitor of a quiet contract fires after ten minutes, and resolves at any event", async () => {
  const events = [
    { at: "10m", expect: "none" },
    { at: "11m", expect: "firing" },
    { at: "12m", event: {}, expect: "resolved" },
  ] as const
  await assertMonitor({ monitor: documentedResource("contract-quiet"), events })
})
