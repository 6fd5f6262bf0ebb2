/*
 * node test/simulation/simulate.ts --seeds N [--from K]   plays N seeds on all cores
 * node test/simulation/simulate.ts --list K,L,M           plays these seeds
 * node test/simulation/simulate.ts --seed K               plays one, with a trace
 *
 * --mutant I breaks the rule of that mutant; --workers W uses W processes; --only A,B plays rounds of these
 * kinds only; --repeat R plays each of the --seeds R times; --rules plays only seeds with rules; --routing plays only
 * seeds that allow routes and silences, and adds them; --backfills adds backfills to the same seeds, and
 * --repairs an operator who makes mistakes and repairs them; --confirmations plays them with sinks that wait;
 * --more-rules plays only seeds with rules, and adds further monitors; --functions plays the same seeds with a
 * plugin's function; --postgres uses PostgreSQL.
 *
 * --small plays small seeds instead, which small/oracle.ts judges. It takes none of the flags that add to a seed.
 *   With --lists, they play only changes of lists and tokens, and the payments that those set aside.
 *   With --postgres, they play the same part in real time, on a cluster of two servers.
 *   With --restores, they play old copies and restores of a service that pays out, also with --postgres.
 * --watches plays the life of a watch instead, which watches/oracle.ts judges. It takes none of them either.
 *   Among payments, thefts and new owners, each loss and takeover must page once, and nothing else may.
 * --age plays a year of a watch on anvil instead, which age/oracle.ts judges. It takes none of them either.
 *   The year has grants, upgrades, airdrops, restarts and pruning.
 * --operators plays an operator's changes to a ledger instead, which operators/oracle.ts judges. It also takes --postgres.
 *   The operator moves confirmations between a network, a sink and an action. The oracle demands that
 *   no ledger gets a payment early, and that each ends equal to the chain.
 * --tables plays a table from `Feed.batches` instead, which tables/oracle.ts judges. It also takes --postgres.
 *   Through reorgs, kills, releases, rewinds and restores, the table must end equal to two chains.
 */
import { parseArgs } from "node:util"
import { allowsRouting, hasRules } from "./seed-kinds.ts"

export const { values: flags } = parseArgs({
  options: {
    seed: { type: "string" },
    list: { type: "string" },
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
    small: { type: "boolean", default: false },
    lists: { type: "boolean", default: false },
    restores: { type: "boolean", default: false },
    watches: { type: "boolean", default: false },
    age: { type: "boolean", default: false },
    operators: { type: "boolean", default: false },
    tables: { type: "boolean", default: false },
    workers: { type: "string" },
  },
})

export type Flags = typeof flags

const needsRules = flags.rules || flags["more-rules"] || flags.functions
const needsPlainSeed = flags.routing || flags.backfills || flags.repairs || flags.confirmations
const addsToSeed = needsRules || needsPlainSeed || (flags.mutant ?? flags.only) !== undefined
const named = (flags.seed ?? flags.list)?.split(",").map(Number)

if (![...(named ?? []), Number(flags.seeds), Number(flags.from)].every((one) => Number.isSafeInteger(one) && one >= 0))
  throw new Error("--seed, --list, --seeds and --from take whole numbers")

if (needsPlainSeed && (needsRules || named?.every(allowsRouting) === false))
  throw new Error(
    "--routing, --backfills, --repairs and --confirmations need a seed with one node and no rules, such as 1, 6, 7, 8 or 12",
  )

if ([flags.small, flags.watches, flags.age, flags.operators, flags.tables].filter(Boolean).length > 1)
  throw new Error("give only one of --small, --watches, --age, --operators and --tables")

if ((flags.lists || flags.restores) && !flags.small) throw new Error("--lists and --restores need --small")

if (flags.lists && flags.restores) throw new Error("give only one of --lists and --restores")

/** The flags that only choose which seeds are played, and where. */
const CHOOSING = ["--seed", "--list", "--seeds", "--from", "--repeat", "--workers"]

if ((flags.watches || flags.age) && (addsToSeed || flags.postgres))
  throw new Error(`--watches and --age can be combined only with ${CHOOSING.join(", ")}`)

if ((flags.small || flags.operators || flags.tables) && addsToSeed)
  throw new Error(`--small, --operators and --tables can be combined only with ${CHOOSING.join(", ")} and --postgres`)

/** The seeds to play, in order. */
export const chosenSeeds = (): Array<number> => {
  const seeds = named ?? []
  if (named === undefined)
    for (let seed = Number(flags.from); seeds.length < Number(flags.seeds); seed++)
      if ((!needsRules || hasRules(seed)) && (!needsPlainSeed || allowsRouting(seed))) seeds.push(seed)
  return Array.from({ length: Number(flags.repeat) }, () => seeds).flat()
}

/** The command that plays one of the seeds again, with a trace. */
export const commandFor = (seed: number): string => {
  const kept = Object.entries(flags).filter(([name, value]) => value !== false && !CHOOSING.includes(`--${name}`))
  const words = kept.map(([name, value]) => (value === true ? `--${name}` : `--${name} ${value}`))
  return ["npm run simulate --", ...words, `--seed ${seed}`].join(" ")
}
