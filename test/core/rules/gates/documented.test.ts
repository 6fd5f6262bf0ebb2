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

interface Case {
  readonly gate: object
  readonly predicate: string | null
  /** Each row has the events, as "VALUE at SECOND" or only the second, and the matches that they give. */
  readonly rows: ReadonlyArray<ReadonlyArray<string>>
}

const IN_TABLES: ReadonlyArray<Case> = Array.from(page.matchAll(TABLE), ([, gate, predicate = null, rows]) => ({
  gate: JSON.parse(gate!),
  predicate,
  rows: rows!
    .trim()
    .split("\n")
    .map((row) => row.split(/ ?\| /).slice(1, 3)),
}))

/** The rules that the page states in prose. */
const IN_PROSE: ReadonlyArray<Case> = [
  {
    gate: { type: "sum", of: "value", above: "100", window: "60s" },
    predicate: null,
    rows: [
      ["60 at 0, 50 at 60", "sum 110 at 60"],
      ["60 at 0, 50 at 61", "none"],
      ["60 at 0, 40 at 1", "none"],
      ["101 at 0, 60 at 1, 50 at 2", "sum 101 at 0, sum 110 at 2"],
    ],
  },
  {
    gate: { type: "edge", resolves: "value > 12" },
    predicate: "value < 10",
    rows: [["9 at 1, 11 at 2, 9 at 3, 13 at 4", "fires at 1, resolves at 4"]],
  },
  {
    gate: { type: "absence", window: "60s" },
    predicate: null,
    rows: [
      ["none", "fires at 61"],
      ["30, 90", "none"],
      ["61", "none"],
      ["10, 80", "fires at 71, resolves at 80"],
    ],
  },
  {
    gate: { type: "absence", window: "60s", opens: "value == 1" },
    predicate: null,
    rows: [
      ["2 at 10", "none"],
      ["1 at 10, 2 at 20", "none"],
      ["1 at 10, 1 at 50, 2 at 90", "fires at 71, resolves at 90"],
    ],
  },
  {
    gate: { type: "edge", repeat_when: "value < 3" },
    predicate: "value < 10",
    rows: [
      ["9 at 1, 8 at 2, 0 at 3, 10 at 4", "fires at 1, updates at 3, resolves at 4"],
      ["2 at 1, 2 at 2", "fires at 1, updates at 2"],
    ],
  },
  {
    gate: { type: "edge", critical_when: "value < 5" },
    predicate: "value < 10",
    rows: [["9 at 1, 4 at 2, 3 at 3, 10 at 4", "fires at 1, updates at 2, resolves at 4"]],
  },
]

it.live("sum, edge and absence give the matches that docs/reference/gates.md describes", () =>
  Effect.gen(function* () {
    assert.lengthOf(IN_TABLES, 1)
    let networks = 0
    for (const { gate, predicate, rows } of [...IN_TABLES, ...IN_PROSE]) {
      for (const [given, expected] of rows) {
        const events = [...given!.matchAll(/(?:(\d+) at )?(\d+)/g)]
        const { chain, read, matches } = yield* makeStepper(`n${networks++}`, [toDefinition({ predicate, gate }).input])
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
        assert.strictEqual(found.join(", ") || "none", expected, `${JSON.stringify(gate)}: ${given}`)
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
