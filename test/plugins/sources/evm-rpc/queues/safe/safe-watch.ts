import { createRequire } from "node:module"
import { Context, Effect } from "effect"
import { type Address, concat, encodePacked, type Hex, pad, size, toHex, zeroAddress } from "viem"
import { mnemonicToAccount } from "viem/accounts"
import { Feed } from "../../../../../../core/index.ts"
import { type Anvil } from "../../../../../support/anvil.ts"
import published from "../../../../../support/contracts/published.json" with { type: "json" }
import { waitForCheckpoint } from "../../../../../support/network.ts"
import {
  type Confirmation,
  type SafeFields,
  startSafeService,
  type StoredProposal,
} from "../../../../../support/safe-service.ts"
import { type Artifact, callData, StandardContracts } from "../../../../../support/standard-contracts.ts"
import { wait, waitFor } from "../../../../../support/wait.ts"
import { networkOf, QUIET, startWatchHarness } from "../../../../../support/watch-harness.ts"
import { patiently } from "../patience.ts"

export const KEY = "eyJhbGciOiJIUzI1NiJ9.k3y0fTh3T3st"

/** The accounts that anvil funds. */
const accountOf = (addressIndex: number) => mnemonicToAccount(`${"test ".repeat(11)}junk`, { addressIndex })
export const [ALICE, BOB, CAROL, THIEF] = [accountOf(0), accountOf(1), accountOf(2), accountOf(3)]
type Account = typeof ALICE

export const OWNERS = [ALICE.address, BOB.address, CAROL.address]
export const WAS_RUN = /Ended after .*: The proposal to .* was run\. /
export const addThief = callData("addOwnerWithThreshold(address,uint256)", THIEF.address, 1n)

const require = createRequire(import.meta.url)
export const safeArtifact = (path: string, version = "1.4.1"): Artifact =>
  require(`safe-${version}/build/artifacts/contracts/${path}.sol/${path.split("/").at(-1)}.json`)

const FIELDS = "address,uint256,bytes,uint8,uint256,uint256,uint256,address,address"
const argumentsOf = (one: SafeFields) =>
  [
    one.to,
    one.value,
    one.data,
    one.operation,
    one.safeTxGas,
    one.baseGas,
    one.gasPrice,
    one.gasToken,
    one.refundReceiver,
  ] as const

export type Call = Partial<SafeFields> & Pick<SafeFields, "to">

export const batchOf = (multiSend: Address, ...calls: ReadonlyArray<Call>): Call => {
  const entries = calls.map(({ to, value = 0n, data = "0x", operation = 0 }) =>
    encodePacked(["uint8", "address", "uint256", "uint256", "bytes"], [operation, to, value, BigInt(size(data)), data]),
  )
  return { to: multiSend, operation: 1, data: callData("multiSend(bytes)", concat(entries)) }
}

export const byKey = (account: Account, hash: Hex) =>
  wait(async (): Promise<Confirmation> => ({ owner: account.address, signature: await account.sign({ hash }) }))

export const byEthSign = (account: Account, hash: Hex) =>
  wait(async (): Promise<Confirmation> => {
    const plain = await account.signMessage({ message: { raw: hash } })
    return {
      owner: account.address,
      signature: concat([plain.slice(0, 130) as Hex, toHex(Number(`0x${plain.slice(130)}`) + 4)]),
    }
  })

export const byApproval = (owner: Address): Confirmation => ({
  owner,
  signature: concat([pad(owner), pad("0x0"), "0x01"]),
})

export const byContract = (owner: Address, inner: Hex): Confirmation => ({
  owner,
  signature: concat([pad(owner), pad(toHex(65)), "0x00", pad(toHex(size(inner))), inner]),
})

/** Deploys Safes on a chain, stores their proposals in Safe's service, and runs them. */
export const proposalsIn = (chain: Anvil, service: { readonly proposals: Array<StoredProposal> }) => {
  const contracts = new StandardContracts(chain)
  const read = (to: Address, signature: string, ...args: ReadonlyArray<unknown>) =>
    wait(async () => (await chain.client.call({ to, data: callData(signature, ...args) })).data!)

  /** Deploys a Safe that is not set up yet, and its fallback handler. Before 1.3.0, a Safe needs none. */
  const deployProxy = async (version: "1.2.0" | "1.3.0" | "1.4.1") => {
    if (version === "1.2.0") {
      const singleton = await contracts.deploy(published.GnosisSafe)
      return { safe: await contracts.deploy(published.GnosisSafeProxy, "address", singleton), handler: zeroAddress }
    }
    const proxy = safeArtifact(version === "1.3.0" ? "proxies/GnosisSafeProxy" : "proxies/SafeProxy", version)
    const safe = await contracts.deploy(proxy, "address", await contracts.safeSingleton(version))
    return { safe, handler: await contracts.deploy(safeArtifact("handler/CompatibilityFallbackHandler", version)) }
  }

  return {
    read,

    deploySafe: (
      owners: ReadonlyArray<Address>,
      threshold: number,
      version: Parameters<typeof deployProxy>[0] = "1.4.1",
    ) =>
      wait(async () => {
        const { safe, handler } = await deployProxy(version)
        const setup = "setup(address[],uint256,address,bytes,address,address,uint256,address)"
        await contracts.send(
          safe,
          setup,
          owners,
          BigInt(threshold),
          zeroAddress,
          "0x",
          handler,
          zeroAddress,
          0n,
          zeroAddress,
        )
        return safe
      }),

    /** Stores a proposal that these accounts have signed. Its hash is the one that the Safe itself computes. */
    propose: Effect.fnUntraced(function* (safe: Address, call: Call, signers: ReadonlyArray<Account> = [ALICE]) {
      const free = { safeTxGas: 0n, baseGas: 0n, gasPrice: 0n, gasToken: zeroAddress, refundReceiver: zeroAddress }
      const fields: SafeFields = { value: 0n, data: "0x", operation: 0, nonce: 0n, ...free, ...call }
      const safeTxHash = yield* read(
        safe,
        `getTransactionHash(${FIELDS},uint256)`,
        ...argumentsOf(fields),
        fields.nonce,
      )
      const confirmations = yield* Effect.forEach(signers, (signer) => byKey(signer, safeTxHash))
      const proposal: StoredProposal = { ...fields, safe, safeTxHash, proposer: ALICE.address, confirmations }
      service.proposals.push(proposal)
      return proposal
    }),

    execute: (proposal: StoredProposal) =>
      wait(async () => {
        const sorted = proposal.confirmations.toSorted((a, b) => (BigInt(a.owner) < BigInt(b.owner) ? -1 : 1))
        const signatures = concat(sorted.map(({ signature }) => signature))
        await contracts.send(proposal.safe, `execTransaction(${FIELDS},bytes)`, ...argumentsOf(proposal), signatures)
        proposal.executed = true
      }),
  }
}

/** The harness for watches, with Safe's Queue Service and, if asked for, the old list. Each step of a wait is a sample of the queues. */
export const startSafeWatch = Effect.fnUntraced(function* ({ hasService = true, hasOldList = false } = {}) {
  const service = yield* startSafeService(KEY)
  const withService = {
    safe_service: { queue_url: service.queueUrl, ...(hasOldList && { url: service.url }), api_key: KEY },
  }
  const harness = yield* patiently(startWatchHarness({ networkConfig: hasService ? withService : {} }))
  const { chain, contracts, resources } = harness

  // Only the chain's time passes, because the server's clock paces its requests to the service.
  const pass = wait(async () => {
    await chain.client.increaseTime({ seconds: 30 })
    await chain.mine(1)
    return Number(await chain.client.getBlockNumber())
  })
  const sample = Effect.flatMap(pass, (head) => waitForCheckpoint(harness.runtime(), "n", head))
  const until = <A, E>(what: string, find: () => Effect.Effect<A | undefined | false, E>) =>
    waitFor(what, Effect.delay(Effect.andThen(sample, Effect.suspend(find)), 400), Boolean) as Effect.Effect<A>

  /** What the chat has got about a proposal, as `severity: text`. */
  const about = ({ safeTxHash }: Pick<StoredProposal, "safeTxHash">) =>
    harness
      .deliveries()
      .filter(({ message }) => message.fields.some(({ name, value }) => name === "safeTxHash" && value === safeTxHash))
      .map(
        ({ event, message }) => `${event.type === "match" ? "" : `${event.type} `}${message.severity}: ${message.text}`,
      )

  return {
    chain,
    contracts,
    service,
    resources,
    /** Puts a network that names the service. */
    useService: (id = "n") => resources().putNetwork({ ...networkOf(harness.node.url, withService), id }),
    until,
    ...proposalsIn(chain, service),
    about,
    messages: () => harness.deliveries().map(({ message }) => message),
    faults: harness.faults,
    restart: Effect.andThen(harness.stop, patiently(harness.restart)),
    /** The states of the alerts of a proposal, as they are stored, oldest first. */
    storyOf: ({ safeTxHash }: Pick<StoredProposal, "safeTxHash">) =>
      Effect.map(Context.get(harness.runtime(), Feed).matches({ first: 200, after: null }), ({ items }) =>
        items.filter(({ match }) => match.event["key"] === safeTxHash).map(({ match }) => match.alert?.status),
      ),

    /** Watches addresses, and waits until every monitor is in effect. */
    watch: Effect.fnUntraced(function* (addresses: ReadonlyArray<Address>, presets: object = {}) {
      const watched = addresses.map((address) => ({ address }))
      yield* harness.putWatch(watched, { ...QUIET, ...presets })
      const monitors = Effect.delay(Effect.andThen(pass, resources().monitors), 200)
      yield* waitFor(
        "all are in effect",
        monitors,
        (all) => all.length > 0 && all.every((one) => one.effectiveFrom !== null),
      )
    }),

    /** Waits for the nth message about a proposal, and returns it. */
    told: (proposal: Pick<StoredProposal, "safeTxHash">, nth = 1) =>
      until(`message ${nth} about ${proposal.safeTxHash} comes`, () => Effect.sync(() => about(proposal)[nth - 1])),

    /** Waits until the answers to this many further requests about a Safe have been through a sample. */
    looks: Effect.fnUntraced(function* (safe: Address, count: number) {
      const asked = () => service.asked.filter(({ url }) => url.search.includes(safe)).length
      // A Safe's next request is sent only when the answer to the last has been used.
      const wanted = asked() + count + 1
      yield* until("the service is asked", () => Effect.sync(() => asked() >= wanted))
      yield* sample
    }),
  }
})
