/* Plays the seeds of simulate.ts. It loads the product only after the deterministic world, if the seeds can run in that. */
import { createHash } from "node:crypto"
import { inspect } from "node:util"
import type { Postgres } from "../support/postgres.ts"
import type { Flags } from "./flags.ts"

type Trace = (line: string) => void
type Scenario = (seed: number, trace: Trace, reached: Set<string>) => Promise<ReadonlyArray<string>>

export interface Played {
  readonly seed: number
  readonly cpuMs: number
  /** The hash of the trace. Null outside the deterministic world. */
  readonly traceHash: string | null
  /** The steps and rare situations of a small seed. */
  readonly reached: ReadonlyArray<string>
  readonly violations: ReadonlyArray<string>
}

const loadScenario = async (flags: Flags, postgres: Postgres | undefined): Promise<Scenario> => {
  if (flags.small) {
    const { playSmall } = await import("./small/play.ts")
    const only = flags.restores ? "restores" : flags.lists || postgres !== undefined ? "lists" : null
    return (seed, trace, reached) => playSmall(seed, trace, reached, { postgres, only })
  }
  if (flags.tables) {
    const { playTables } = await import("./tables/play.ts")
    return (seed, trace, reached) => playTables(seed, trace, reached, postgres)
  }
  if (flags.watches) return (await import("./watches/play.ts")).playWatch
  if (flags.age) return (await import("./age/play.ts")).playAge
  if (flags.operators) {
    const { playOperator } = await import("./operators/play.ts")
    return (seed, trace) => playOperator(seed, postgres, trace)
  }
  const { runSeed } = await import("./run-seed.ts")
  const { MUTANTS } = await import("./mutants.ts")
  const { parseKind } = await import("./schedule.ts")
  const { routing, backfills, repairs, confirmations, functions, "more-rules": moreRules, mutant, only } = flags
  const additions = { routing, backfills, repairs, confirmations, functions, moreRules }
  const options = {
    ...(mutant !== undefined && { mutant: MUTANTS[Number(mutant)]! }),
    ...(only !== undefined && { only: new Set(only.split(",").map(parseKind)) }),
  }
  if (options.mutant?.needsRepairs && !repairs) throw new Error("this mutant needs --repairs")
  return (seed, trace) => runSeed(seed, { ...additions, ...options, postgres, trace })
}

/** What a trace names of the real machine: the temporary folder, the id of the process, and the stacks of errors. */
const OF_MACHINE = new RegExp(String.raw`\S*blockwatcher-simulation-\w+|(?<=process )${process.pid}\b|\n\s+at .*`, "g")

export const startPlayer = async (flags: Flags) => {
  // These need other processes, whose timing is real.
  const world = flags.postgres || flags.repairs || flags.age || flags.watches ? null : await import("./world/world.ts")
  if (world !== null) await import("./world/warm-up.ts")
  const postgres = flags.postgres ? await (await import("../support/postgres.ts")).Postgres.start() : undefined
  const scenario = await loadScenario(flags, postgres)
  // The other scenarios speed up their clock, so a fast machine would spend its time on polls.
  const machine = flags.small || flags.tables ? "fast" : "realistic"

  const play = async (seed: number, print?: Trace): Promise<Played> => {
    const before = process.cpuUsage()
    const hash = createHash("sha256")
    const reached = new Set<string>()
    // A seed is traced even if nobody reads that, because logging changes the order of work.
    const trace: Trace = (line) => {
      hash.update(line.replaceAll(OF_MACHINE, ""))
      print?.(line)
    }
    const run = () => scenario(seed, trace, reached)
    const violations = await (world?.inWorld(seed, machine, run) ?? run()).catch((error) => [
      `it broke off: ${inspect(error)}`,
    ])
    const { user, system } = process.cpuUsage(before)
    const traceHash = world && hash.copy().digest("hex").slice(0, 12)
    return { seed, cpuMs: Math.round((user + system) / 1000), traceHash, reached: [...reached], violations }
  }
  return { play, close: async () => postgres?.close() }
}
