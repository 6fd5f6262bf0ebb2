import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, parseAbi } from "viem"
import compiled from "../../../support/contracts/Settings.json" with { type: "json" }
import { artifact, batch, type Call, execution } from "../../../support/safe-calls.ts"
import { callData } from "../../../support/standard-contracts.ts"
import { wait } from "../../../support/wait.ts"
import type { Watched } from "../../../support/watch-harness.ts"
import { startProtocolWatch } from "./protocol-watch.ts"

const CONTROLLER_ABI = parseAbi([
  "event FeeSet(uint256 fee)",
  "event OracleUpdated(address oracle)",
  "event MoodUpdated(uint256 mood)",
  "function owner() view returns (address)",
  "function setFee(uint256 fee)",
])

export const call = (to: Address, ...data: Parameters<typeof callData>): Call => ({ to, data: callData(...data) })

/** Deploys two pools without ABIs, their unfamiliar controller with one, and the Safe that owns that controller. */
export const startControlledPools = Effect.gen(function* () {
  const started = yield* startProtocolWatch
  const { contracts, abis } = started.deployer
  const ownedBy = (owner: Address) =>
    wait(async () => {
      const address = await contracts.deploy(compiled.Settings)
      await contracts.send(address, "transferOwnership(address)", owner)
      return address
    })
  const safe = yield* wait(() => contracts.safe("1.4.1"))
  const multiSend = yield* wait(() => contracts.deploy(artifact("1.4.1", "libraries/", "MultiSend")))
  const controller = yield* ownedBy(safe)
  abis.set(controller, CONTROLLER_ABI)
  return {
    ...started,
    /** Watches addresses a minute later, because a new watch may also judge the blocks of the last second. */
    watch: (addresses: ReadonlyArray<Address | Watched>) =>
      Effect.andThen(started.harness.pass(60), started.harness.watch(addresses)),
    contracts,
    safe,
    multiSend,
    controller,
    pools: [yield* ownedBy(controller), yield* ownedBy(controller)] as const,
    /** Lets the Safe make one call, or several in a batch. */
    run: (...calls: ReadonlyArray<Call>) =>
      contracts.transact({ to: safe, data: execution(calls.length === 1 ? calls[0]! : batch(multiSend, calls)) }),
    /** Runs an act, and returns its messages as `SEVERITY: TITLE. TEXT`, sorted. */
    linesOf: (act: () => Promise<unknown>) =>
      Effect.map(started.messagesOf(act), (all) =>
        all.map(({ severity, title, text }) => `${severity}: ${title}. ${text}`).toSorted(),
      ),
  }
})

/** Checks that there is one line for each pattern, in their order. */
export const assertLines = (lines: ReadonlyArray<string>, ...patterns: ReadonlyArray<RegExp>): void => {
  assert.lengthOf(lines, patterns.length, lines.join("\n"))
  for (const [i, pattern] of patterns.entries()) assert.match(lines[i]!, pattern, lines[i])
}
