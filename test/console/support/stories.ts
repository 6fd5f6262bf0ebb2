/* Scenes on a real chain for the pages of a loss and of a waiting call. */
import { Effect } from "effect"
import { type Address, type Hex, zeroAddress, zeroHash } from "viem"
import { deployReserve, RESERVE_ADDRESS } from "../../../server/devnet/reserve.ts"
import { deployToken, TOKEN_ADDRESS } from "../../../server/devnet/token.ts"
import { makeWallet } from "../../../server/devnet/wallet.ts"
import { patiently } from "../../plugins/sources/evm-rpc/queues/patience.ts"
import { KEY, OWNERS, proposalsIn } from "../../plugins/sources/evm-rpc/queues/safe/safe-watch.ts"
import { ACCOUNT, anvil } from "../../support/anvil.ts"
import { DAY, THIEF, usd } from "../../support/constants.ts"
import governance from "../../support/contracts/Governance.json" with { type: "json" }
import { waitForCheckpoint } from "../../support/network.ts"
import { respond, startReceiver } from "../../support/receiver.ts"
import { resourcesOf } from "../../support/runtime.ts"
import { startSafeService } from "../../support/safe-service.ts"
import { callData, openZeppelin, StandardContracts } from "../../support/standard-contracts.ts"
import { wait, waitFor } from "../../support/wait.ts"
import { networkOf, QUIET } from "../../support/watch-harness.ts"
import { startConsole } from "./start.ts"

const MATCHES = `query ($search: String) {
  matches(search: $search, first: 100) { nodes { id monitor message { links { name url } } } }
}`

interface Found {
  readonly monitor: string
  readonly message: { readonly links: ReadonlyArray<{ readonly name: string; readonly url: string }> }
}

/** Starts a chain whose time is some minutes behind, with the demo's token and reserve, and a console with a chat. */
export const startScene = Effect.fnUntraced(function* (minutesAgo: number, names: Readonly<Record<string, string>>) {
  const chain = yield* anvil(["--timestamp", `${Math.floor(Date.now() / 1000) - minutesAgo * 60}`])
  yield* deployToken(makeWallet(chain.url), ACCOUNT, [ACCOUNT])
  yield* deployReserve(makeWallet(chain.url), ACCOUNT)
  const [service, slack] = [yield* startSafeService(KEY), yield* startReceiver()]
  slack.always(respond(200, { body: "ok" }))
  const network = networkOf(chain.url, { safe_service: { queue_url: service.queueUrl, api_key: KEY } })
  const resources = {
    networks: [{ ...network, id: "devnet", names }],
    sinks: [{ id: "slack", module: "slack", config: { url: slack.origin } }],
    routes: [{ id: "all", match: {}, sinks: ["slack"], faults: true }],
  }
  const app = yield* patiently(startConsole({ publicUrl: "https://watch.example", resources }))
  const { putWatch, watches, monitors } = resourcesOf(app.runtime)
  const pass = (seconds: number) =>
    wait(async () => {
      await chain.client.increaseTime({ seconds })
      await chain.mine(1)
      return Number(await chain.client.getBlockNumber())
    })
  const sample = (seconds = 30) =>
    Effect.flatMap(pass(seconds), (head) => waitForCheckpoint(app.runtime, "devnet", head))
  return {
    ...app,
    chain,
    service,
    contracts: new StandardContracts(chain),
    sample,
    /** Watches addresses by their names, and waits until every monitor has had a sample. */
    watch: Effect.fnUntraced(function* (named: Readonly<Record<Address, string>>) {
      const addresses = Object.entries(named).map(([address, name]) => ({ network: "devnet", address, name }))
      yield* putWatch({
        id: "protocol",
        addresses,
        presets: { ...QUIET, "large-transfer": false, "funds-leaving": { tokens: TOKEN_ADDRESS } },
      })
      yield* waitFor("all are inspected", watches, ([watch]) =>
        watch!.addresses.every(({ summary }) => summary !== null),
      )
      yield* waitFor(
        "all are in effect",
        Effect.andThen(pass(1), monitors),
        (all) => all.length > 0 && all.every(({ effectiveFrom }) => effectiveFrom !== null),
      )
      yield* sample()
    }),
    /** Waits for the nth match of a preset that a search finds, and returns the view that its message links to. */
    linkTo: (preset: string, search: string, nth = 1) => {
      const links = wait(async () => {
        const { matches } = await app.api<{ matches: { nodes: ReadonlyArray<Found> } }>(MATCHES, { search })
        return matches.nodes
          .filter(({ monitor }) => monitor.includes(preset))
          .map(({ message }) => new URL(message.links.find(({ name }) => name === "Console")!.url).hash.slice(1))
      })
      const later = Effect.delay(Effect.andThen(sample(10), links), 200)
      return Effect.map(
        waitFor(`match ${nth} of ${preset} is stored`, later, (all) => all.length >= nth),
        (all) => all[nth - 1]!,
      )
    },
  }
})

/** A watched reserve, which gets a deposit each minute, and from which anybody can withdraw. */
export const reserveScene = Effect.fnUntraced(function* (deposits: number, name: string, names = {}) {
  const scene = yield* startScene(deposits + 4, { [TOKEN_ADDRESS]: "DEVD", ...names })
  yield* scene.watch({ [RESERVE_ADDRESS]: name })
  for (let i = 0; i < deposits; i++) {
    const amount = usd([4_000, 21_000, 0, 2_000, 0, 13_000, 0, 0][i % 8]!)
    yield* wait(() => scene.contracts.send(TOKEN_ADDRESS, "transfer(address,uint256)", RESERVE_ADDRESS, amount))
    yield* scene.sample(60)
  }
  const withdraw = (account: Address, percent: number) =>
    wait(() =>
      scene.chain.client.sendTransaction({
        account,
        to: RESERVE_ADDRESS,
        data: callData("withdraw(uint256)", percent),
      }),
    )
  return { ...scene, withdraw }
})

/** A watched Safe, which owns an exchange through a timelock of two days. The timelock holds 1,000,000 DEVD. */
export const timelockScene = Effect.fnUntraced(function* (name: string, names = {}) {
  const scene = yield* startScene(0, { [TOKEN_ADDRESS]: "DEVD", ...names })
  const { contracts } = scene
  const proposals = proposalsIn(scene.chain, scene.service)
  const safe = yield* proposals.deploySafe(OWNERS, 2)
  const [types, delay] = ["uint256, address[], address[], address", BigInt(2 * DAY)]
  const timelock = yield* wait(() =>
    contracts.deploy(openZeppelin("TimelockController"), types, delay, [safe], [zeroAddress], zeroAddress),
  )
  const exchange = yield* wait(() => contracts.deploy(governance.Exchange, "address", timelock))
  yield* wait(() => contracts.send(TOKEN_ADDRESS, "transfer(address,uint256)", timelock, usd(1_000_000)))
  yield* scene.watch({ [safe]: "Council", [timelock]: "Treasury", [exchange]: name })
  const data: ReadonlyArray<Hex> = [
    callData("transferOwnership(address)", THIEF),
    callData("transfer(address,uint256)", THIEF, usd(900_000)),
  ]
  const batch = [[exchange, TOKEN_ADDRESS], [0n, 0n], data, zeroHash, zeroHash]
  const operation = "address[],uint256[],bytes[],bytes32,bytes32"
  return {
    ...scene,
    ...proposals,
    safe,
    /** Proposes, with one of two signatures, to schedule a call that takes the exchange and most of the funds. */
    proposeTakeover: proposals.propose(safe, {
      to: timelock,
      data: callData(`scheduleBatch(${operation},uint256)`, ...batch, delay),
    }),
    runTakeover: wait(() => contracts.send(timelock, `executeBatch(${operation})`, ...batch)),
  }
})
