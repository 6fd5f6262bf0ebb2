import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { faults } from "../../../../core/index.ts"
import { casesOf, choices, seed } from "../../../support/seed.ts"
import { destination, makeFaultAlerting, monitor, pass } from "./fault-alerting.ts"

/** What can be broken, and how a message about it is recognised. */
const PROBLEMS = {
  vault: /its read reverts/,
  "vault other": /do not decode/,
  "vault doubt": /has no code/,
  "vault skips": /no node has it/,
  "vault divides": /zero/,
  ledger: /HTTP 502/,
  net: /answers 401/,
}
type Problem = keyof typeof PROBLEMS

/** These leave nothing that could show the others. */
const EXPLAINED: Partial<Record<Problem, ReadonlyArray<string>>> = {
  net: Object.keys(PROBLEMS),
  "vault skips": ["vault divides", "ledger"],
  "vault divides": ["ledger"],
}

const RESOURCES: Record<string, ReadonlyArray<Problem>> = {
  "a monitor": ["vault", "vault other", "vault doubt", "vault skips", "vault divides"],
  "a network, its monitor and its sink": ["net", "vault", "vault skips", "ledger"],
}

/** In seconds: until skips count as blindness, and then until a fault is sent. */
const LASTING = 110

const STEPS = 8

for (const [name, problems] of Object.entries(RESOURCES)) {
  it.effect.each(casesOf([1, 2], [3, 4, 5, 6]))(
    `the chat hears of each lasting problem of ${name}, and nothing stays critical (seed ${seed}, run %i)`,
    (run) =>
      Effect.gen(function* () {
        const random = choices(run)
        const retry = { maxAttempts: 100, initialBackoffMs: 10_000, maxBackoffMs: 10_000 }
        const { broken, start, openIncidents } = yield* makeFaultAlerting({
          sinks: [destination("chat"), { ...destination("ledger"), module: "ledger", retry, buffer: "DURABLE" }],
          monitors: [
            monitor("vault", { selector: { samples: run % 2 === 1 }, predicate: "1 / n >= 0", sinks: ["ledger"] }),
          ],
        })
        const { runtime } = yield* start()
        broken.add("blocks")
        const history: Array<string> = []
        const openCritical = () => openIncidents().filter(([first]) => first!.severity === "critical")

        for (let step = 0; step < STEPS; step++) {
          const problem = problems[random.between(0, problems.length - 1)]!
          if (!broken.delete(problem)) broken.add(problem)
          const seconds = random.chance(0.6) ? LASTING : random.between(1, 50)
          history.push(`${[...broken]} for ${seconds} s`)
          yield* pass(seconds)
          if (seconds < LASTING) continue
          const told = JSON.stringify(openIncidents())
          const lasting = problems.filter((one) => broken.has(one))
          for (const one of lasting) {
            const isExplained = lasting.some((other) => other !== one && EXPLAINED[other]?.includes(one))
            if (!isExplained) assert.match(told, PROBLEMS[one], `${one} after ${history.join("; ")}`)
          }
        }

        for (const problem of problems) broken.delete(problem)
        yield* pass(20)
        const critical = (yield* Effect.provideContext(faults, runtime)).filter(
          ({ severity }) => severity === "critical",
        )
        assert.deepStrictEqual(critical, [], history.join("; "))
        // A fault that has flapped stays open for a quarter of an hour.
        for (let waited = 0; waited < 920 && openCritical().length > 0; waited += 10) yield* pass(10)
        assert.deepStrictEqual(openCritical(), [], history.join("; "))
      }),
  )
}
