import { fork } from "node:child_process"
import { availableParallelism } from "node:os"
import { parseArgs } from "node:util"
import { Postgres } from "../support/postgres.ts"
import { playAge } from "./age/play.ts"
import { MUTANTS } from "./mutants.ts"
import { playOperator } from "./operators/play.ts"
import { allowsRouting } from "./routing/routing.ts"
import { hasRules } from "./rules/rules.ts"
import { runSeed } from "./run-seed.ts"
import { parseKind } from "./schedule.ts"
import { playWatch } from "./watches/play.ts"

/*
 * node test/simulation/simulate.ts --seeds N [--from K]   plays N seeds on all cores, and lists the failures
 * node test/simulation/simulate.ts --seed K               plays one, with a trace
 *
 * --mutant I breaks the rule of that mutant; --workers W uses W processes; --only A,B plays rounds of these
 * kinds only; --repeat R plays each of the --seeds R times; --rules plays only seeds with rules; --routing plays only
 * seeds that allow routes and silences, and adds them; --backfills adds backfills to the same seeds, and
 * --repairs an operator who makes mistakes and repairs them; --confirmations plays them with sinks that wait;
 * --more-rules plays only seeds with rules, and adds further monitors; --functions plays the same seeds with a
 * plugin's function; --postgres uses PostgreSQL.
 *
 * --watches plays the life of a watch instead, which watches/oracle.ts judges. It takes none of the flags that add to a seed.
 * --age plays a year of a watch on anvil instead, which age/oracle.ts judges. It takes none of them either.
 * --operators plays an operator's changes to a ledger instead, which operators/oracle.ts judges. It also takes --postgres.
 */

const { values } = parseArgs({
  options: {
    seed: { type: "string" },
    seeds: { type: "string", default: "100" },
    from: { type: "string", default: "1" },
    mutant: { type: "string" },
    only: { type: "string" },
    repeat: { type: "string", default: "1" },
    rules: { type: "boolean", default: false },
    routing: { type: "boolean", default: false },
    backfills: { type: "boolean", default: false },
    repairs: { type: "boolean", default: false },
    confirmations: { type: "boolean", default: false },
    "more-rules": { type: "boolean", default: false },
    functions: { type: "boolean", default: false },
    postgres: { type: "boolean", default: false },
    watches: { type: "boolean", default: false },
    age: { type: "boolean", default: false },
    operators: { type: "boolean", default: false },
    workers: { type: "string" },
  },
})

const isWorker = process.env["SIMULATION_WORKER"] !== undefined

const needsRules = values.rules || values["more-rules"] || values.functions
const needsPlainSeed = values.routing || values.backfills || values.repairs || values.confirmations
if (needsPlainSeed && (needsRules || (values.seed !== undefined && !allowsRouting(Number(values.seed)))))
  throw new Error(
    "--routing, --backfills, --repairs and --confirmations need a seed with one node and no rules, such as 1, 6, 7, 8 or 12",
  )

if ([values.watches, values.age, values.operators].filter(Boolean).length > 1)
  throw new Error("give only one of --watches, --age and --operators")

if (
  (values.watches || values.age) &&
  (needsRules || needsPlainSeed || values.postgres || (values.mutant ?? values.only) !== undefined)
)
  throw new Error("--watches and --age can be combined only with --seed, --seeds, --from, --repeat and --workers")

if (values.operators && (needsRules || needsPlainSeed || (values.mutant ?? values.only) !== undefined))
  throw new Error("--operators can be combined only with --seed, --seeds, --from, --repeat, --workers and --postgres")

const options = {
  routing: values.routing,
  backfills: values.backfills,
  repairs: values.repairs,
  confirmations: values.confirmations,
  moreRules: values["more-rules"],
  functions: values.functions,
  postgres: values.postgres && (isWorker || values.seed !== undefined) ? await Postgres.start() : undefined,
  ...(values.mutant === undefined ? {} : { mutant: MUTANTS[Number(values.mutant)]! }),
  ...(values.only === undefined ? {} : { only: new Set(values.only.split(",").map(parseKind)) }),
}

interface Played {
  readonly seed: number
  readonly ms: number
  readonly violations: ReadonlyArray<string>
}

const play = async (seed: number, trace?: (text: string) => void): Promise<Played> => {
  const startedAt = performance.now()
  const violations = await (values.watches
    ? playWatch(seed, trace)
    : values.age
      ? playAge(seed, trace)
      : values.operators
        ? playOperator(seed, options.postgres, trace)
        : runSeed(seed, trace === undefined ? options : { ...options, trace }))
  return { seed, ms: Math.round(performance.now() - startedAt), violations }
}

/** A runtime that was killed during a write never finishes closing, and its timers would keep the process alive. */
const exit = async (code: number): Promise<void> => {
  await options.postgres?.close()
  process.stdout.write("", () => process.exit(code))
}

/** Plays the seeds that come from the parent. */
const work = (): void => {
  process.on("message", (seed: number) => void play(seed).then((played) => process.send!(played)))
  process.once("disconnect", () => void exit(0))
}

const tell = ({ seed, ms, violations }: Played): void => {
  if (violations.length === 0) return
  console.log(`seed ${seed} failed (${ms} ms): ${violations.length} violations`)
  for (const violation of violations.slice(0, 5)) console.log(`  ${violation}`)
  if (violations.length > 5) console.log("  …")
}

const playAll = async (): Promise<void> => {
  const startedAt = performance.now()
  const seeds: Array<number> = []
  for (let seed = Number(values.from); seeds.length < Number(values.seeds); seed++)
    if ((!needsRules || hasRules(seed)) && (!needsPlainSeed || allowsRouting(seed))) seeds.push(seed)
  const count = seeds.length * Number(values.repeat)
  let next = 0
  const failed: Array<number> = []
  let played = 0
  const workers = Number(values.workers ?? availableParallelism() + 1)
  await Promise.all(
    Array.from({ length: Math.min(workers, count) }, async () => {
      const child = fork(import.meta.filename, process.argv.slice(2), {
        // Most allocations are short-lived, so more heap means less garbage collection.
        execArgv: ["--max-semi-space-size=64"],
        env: { ...process.env, SIMULATION_WORKER: "1" },
      })
      const ended = Promise.withResolvers<void>()
      const takeNext = () => (next < count ? child.send(seeds[next++ % seeds.length]!) : child.disconnect())
      child.on("message", (message) => {
        const one = message as Played
        played++
        if (one.violations.length > 0) failed.push(one.seed)
        tell(one)
        takeNext()
      })
      child.once("exit", ended.resolve)
      takeNext()
      await ended.promise
    }),
  )
  const seconds = Math.round((performance.now() - startedAt) / 1000)
  console.log(
    `${played} of ${count} seeds played in ${seconds} s, ${failed.length} failed: ${failed.toSorted((a, b) => a - b).join(" ")}`,
  )
  process.exitCode = failed.length > 0 || played < count ? 1 : 0
}

if (isWorker) work()
else if (values.seed === undefined) await playAll()
else {
  const played = await play(Number(values.seed), (text) => console.log(text))
  tell(played)
  await exit(played.violations.length > 0 ? 1 : 0)
}
