/*
 * The peak memory of `serve` while it inspects a large watch, and then applies an edit of all its limits.
 * The arguments are the number of addresses (300), of which a third are Safes and the rest vaults, and the number of past
 * blocks (500). It fails if the peak is above the limit of deploy/kubernetes.yaml.
 */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { Effect } from "effect"
import { Anvil } from "../test/support/anvil.ts"
import { graphqlData } from "../test/support/graphql.ts"
import { startProvider } from "../test/support/plans.ts"
import { setUp } from "../test/support/plans/newcomer.ts"
import { PacedChain } from "../test/support/plans/paced-chain.ts"
import { UNLIMITED } from "../test/support/plans/start.ts"
import { deployContracts, PACES } from "../test/support/plans/deployment.ts"
import { startServe } from "../test/support/process.ts"
import { cpuOf, memoryOf } from "./readers/measure.ts"
import { row } from "./report.ts"

const [size = 300, pastBlocks = 500] = process.argv.slice(2).map(Number)

const settingIn = (file: string, pattern: RegExp): string =>
  pattern.exec(readFileSync(join(import.meta.dirname, "..", file), "utf8"))![1]!

const limitMib = 1024 * Number(settingIn("deploy/kubernetes.yaml", /limits: { memory: (\d+)Gi }/))

/** The image's variables. In a container, Node itself limits its old generation to half of the memory. */
const env = {
  NODE_ENV: "production",
  NODE_OPTIONS: `${settingIn("Dockerfile", /NODE_OPTIONS=(\S+)/)} --max-old-space-size=${limitMib / 2}`,
  MALLOC_ARENA_MAX: settingIn("Dockerfile", /MALLOC_ARENA_MAX=(\d+)/),
}

interface WatchedAddress {
  readonly derivedPresets: Readonly<Record<string, unknown>>
  readonly monitors: ReadonlyArray<{ readonly id: string; readonly revision: string }>
}

/** A new value for each preset of these addresses that has a limit. */
const NEW_LIMITS = {
  "funds-leaving": { percent: 11 },
  "share-price-fell": { percent: 1 },
  "share-price-rose": { percent: 7 },
}

/**
 * Whether an address is inspected, and each of its presets has a monitor. The monitors of
 * `control-changed` are named after other presets.
 */
const isSettled = ({ monitors, derivedPresets }: WatchedAddress): boolean =>
  monitors.length > 0 &&
  Object.keys(derivedPresets).every(
    (name) => name === "control-changed" || monitors.some(({ id }) => id.includes(name)),
  )

/** Deploys the addresses, and serves them on a chain with the pace of Ethereum. */
const startChain = Effect.gen(function* () {
  const anvil = yield* Effect.acquireRelease(
    Effect.promise(() => Anvil.start()),
    (started) => Effect.promise(() => started.stop()),
  )
  const safes = Math.round(size / 3)
  const deployment = yield* Effect.promise(() => deployContracts(anvil, "Ethereum", { safes, vaults: size - safes }))
  const chain = new PacedChain({ ...PACES.Ethereum, firstHead: pastBlocks }, deployment, Date.now)
  const { url } = yield* Effect.acquireRelease(
    Effect.promise(() => startProvider(UNLIMITED, chain.serve)),
    ({ stop }) => Effect.promise(stop),
  )
  return { url, watched: [...deployment.safes.map(({ address }) => address), ...deployment.vaults] }
})

const measure = Effect.gen(function* () {
  const chain = yield* startChain
  yield* setUp(chain.url, [])
  const server = yield* startServe(
    { DATABASE_URL: "sqlite:rows.db", SEEDS_DIR: "my-seeds" },
    { cwd: process.cwd(), env: { ...env, RPC_URL: chain.url } },
  )
  const ask = (query: string, variables = {}) =>
    Effect.promise(() => graphqlData(server.url, query, variables)).pipe(
      Effect.tapDefect(() => Effect.logError(server.output.stderr)),
    )
  const network: string = (yield* ask("{ networks { id } }")).networks[0].id
  const addresses = chain.watched.map((address) => ({ network, address }))
  const putWatch = (presets: object) =>
    ask("mutation ($input: WatchInput!) { putWatch(input: $input) { id } }", {
      input: { id: "ours", addresses, presets },
    })
  const mibOf = (field: "VmRSS" | "VmHWM") => Math.round(memoryOf(server.pid, field) / 1024)

  /** Prints the server's memory every ten seconds until all addresses are done, and returns their monitors. */
  const follow = Effect.fnUntraced(function* (step: string, isDone: (address: WatchedAddress) => boolean) {
    while (true) {
      yield* Effect.sleep("10 seconds")
      const { watches } = yield* ask("{ watches { addresses { derivedPresets monitors { id revision } } } }")
      const all: ReadonlyArray<WatchedAddress> = watches[0].addresses
      const [done, monitors] = [all.filter(isDone).length, all.flatMap((address) => address.monitors)]
      const figures = [done, monitors.length, mibOf("VmRSS"), mibOf("VmHWM"), Math.round(cpuOf(server.pid))]
      console.log(row(step, ...figures.map(String)))
      if (done === size) return monitors
    }
  })

  console.log(row("step", "addresses done", "monitors", "RSS, MiB", "peak, MiB", "CPU, s"))
  yield* putWatch({})
  const monitors = yield* follow("inspect", isSettled)
  const outdated = new Set(
    monitors.flatMap(({ id, revision }) => (Object.keys(NEW_LIMITS).some((name) => id.includes(name)) ? revision : [])),
  )
  yield* putWatch(NEW_LIMITS)
  yield* follow("edit the limits", (address) => !address.monitors.some(({ revision }) => outdated.has(revision)))
  // The new monitors take effect, and read their values, at the next blocks.
  yield* Effect.sleep(5 * PACES.Ethereum.blockMs)
  const { faults } = yield* ask("{ faults { text } }")
  for (const { text } of faults) console.log(`fault: ${text}`)
  return mibOf("VmHWM")
})

const peakMib = await Effect.runPromise(Effect.scoped(measure))
console.log(`The peak was ${peakMib} MiB, and the limit is ${limitMib} MiB.`)
process.exitCode = peakMib <= limitMib ? 0 : 1
