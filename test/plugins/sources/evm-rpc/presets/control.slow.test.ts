import { createRequire } from "node:module"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import {
  type Address,
  concat,
  type Hex,
  keccak256,
  pad,
  parseAbi,
  stringToHex,
  toHex,
  zeroAddress,
  zeroHash,
} from "viem"
import { privateKeyToAccount } from "viem/accounts"
import { shortHex } from "../../../../../core/plugin/index.ts"
import { SLOTS } from "../../../../../plugins/sources/evm-rpc/inspection/proxies.ts"
import { ACCOUNT, anvil } from "../../../../support/anvil.ts"
import contracts from "../../../../support/contracts/Control.json" with { type: "json" }
// The makers' bytecode, from packages that are too large to install for it.
import published from "../../../../support/contracts/published.json" with { type: "json" }
import { respond, startReceiver } from "../../../../support/receiver.ts"
import { callData, openZeppelin, StandardContracts } from "../../../../support/standard-contracts.ts"
import { wait } from "../../../../support/wait.ts"
import { BY_ACCOUNT, OTHER, startControlPresets } from "./control-presets.ts"

const hashOf = (text: string) => keccak256(stringToHex(text))
const entryOf = (mapping: Hex, key: Hex) => keccak256(concat([pad(key), pad(mapping)]))
const json = (body: unknown) => respond(200, { body: JSON.stringify(body) })

it.live("what changes without an event is critical", () =>
  Effect.gen(function* () {
    const { node, chain, deploy, send, writer, watch, alarms, write, writeInSafe } = yield* startControlPresets
    const safe = yield* wait(() => chain.safe("1.3.0"))
    yield* watch(safe)
    yield* writeInSafe(safe, entryOf("0x1", OTHER), "0x1")
    yield* writeInSafe(safe, entryOf("0x1", "0x1"), OTHER)
    yield* alarms(`modules gained ${OTHER} on ${safe}, ${BY_ACCOUNT}`)
    yield* writeInSafe(safe, entryOf("0x2", OTHER), "0x1")
    yield* writeInSafe(safe, entryOf("0x2", "0x1"), OTHER)
    yield* alarms(`owners gained ${OTHER} and lost ${ACCOUNT} on *`)
    yield* writeInSafe(safe, hashOf("fallback_manager.handler.address"), OTHER)
    yield* alarms(`fallback_handler is ${OTHER}, was the zero address*`)
    yield* writeInSafe(safe, hashOf("guard_manager.guard.address"), OTHER)
    yield* wait(() => node.client.setStorageAt({ address: safe, index: 4, value: pad("0x2") }))
    yield* alarms(`threshold is 2, was 1*guard is ${OTHER}*`)

    const owned = yield* deploy(contracts.OwnedWriter)
    const bytecode = (yield* wait(() => node.client.getCode({ address: owned })))!
    const clone = yield* wait(() => chain.clone(owned))
    yield* watch(clone)
    yield* write(clone, "0x0", OTHER)
    yield* alarms(`owner is ${OTHER}, was the zero address on ${clone}, ${BY_ACCOUNT}`)
    yield* wait(() => node.client.setCode({ address: owned, bytecode: "0x" }))
    yield* alarms(`Code that it needs is gone: code is 0 bytes, was * at ${owned}`, `owner is unknown, was ${OTHER}*`)
    yield* wait(() => node.client.setCode({ address: owned, bytecode }))
    yield* alarms(`owner is ${OTHER}*`)

    const next = yield* deploy(contracts.Writer)
    const proxy = yield* wait(() => chain.behind("beacon", writer, "0x"))
    const beacon = yield* wait(() => chain.addressIn(proxy, SLOTS.beacon))
    assert.include((yield* watch(proxy)).control![1], `The owner of the beacon ${shortHex(beacon)} is the account`)
    yield* send(beacon, "upgradeTo(address)", next)
    yield* alarms(`Upgraded on ${beacon}: the implementation is now ${next}, was ${writer}, ${BY_ACCOUNT}`)
    yield* write(proxy, SLOTS.beacon, OTHER)
    yield* alarms(`beacon is ${OTHER}, was ${beacon}*`)

    const wallet = privateKeyToAccount(hashOf("a wallet"))
    yield* watch(wallet.address)
    for (const [nonce, address] of [writer, next, zeroAddress].entries()) {
      const authorizationList = [yield* wait(() => wallet.signAuthorization({ address, chainId: 31337, nonce }))]
      const hash = yield* wait(() =>
        node.client.sendTransaction({ account: ACCOUNT, to: OTHER, authorizationList, gas: 100_000n, chain: null }),
      )
      yield* wait(() => node.client.waitForTransactionReceipt({ hash, pollingInterval: 5 }))
      yield* alarms(
        address === zeroAddress
          ? `The EIP-7702 delegate is the zero address, was ${next}*${BY_ACCOUNT}`
          : `The EIP-7702 delegate is ${address}, was *${BY_ACCOUNT}. That code can move all its funds.`,
      )
    }
  }),
)

it.live("the contracts of other makers are recognised and watched", () =>
  Effect.gen(function* () {
    const { node, chain, inspect, deploy, send, writer, watch, alarms, write } = yield* startControlPresets
    const next = yield* deploy(contracts.Writer)
    const owned = yield* deploy(published.Owned)
    yield* watch(owned)
    yield* send(owned, "transferOwnership(address)", OTHER)
    yield* alarms(`OwnershipTransferRequested on ${owned}: ${ACCOUNT} offers ownership to ${OTHER}, ${BY_ACCOUNT}`)

    const diamond = yield* deploy(contracts.FreezableDiamond, "address", writer)
    yield* watch(diamond)
    yield* send(diamond, "cut(address)", next)
    yield* alarms(`DiamondCut on ${diamond}*${next}*${BY_ACCOUNT}`)
    yield* write(diamond, "0x0", writer)
    yield* alarms(`facets gained ${writer} and lost ${next}*`)

    const switches = yield* deploy(contracts.Switches)
    yield* send(switches, "pause(uint256)", 4n)
    yield* watch(switches)
    yield* send(switches, "unpause(uint256)", 0n)
    yield* alarms("The pause has ended*")
    yield* watch(switches)
    yield* send(switches, "pause(uint256)", 2n ** 256n - 1n)
    const [first] = yield* alarms(`Paused on ${switches}: ${ACCOUNT} paused everything, ${BY_ACCOUNT}`)
    assert.strictEqual(first!.title, `${shortHex(switches)} paused`)
    yield* send(switches, "unpause(uint256)", 6n)
    yield* alarms("*left the switches 1, 2 paused*")
    yield* send(switches, "unpause(uint256)", 0n)
    yield* alarms("Resolved*ended the pause*")
    yield* write(switches, "0x0", toHex(256))
    yield* alarms("It is paused: paused is 256, was 0*")

    const manager = yield* deploy(published.Lib_AddressManager)
    yield* send(manager, "setAddress(string,address)", "OVM_Messenger", writer)
    const resolved = yield* deploy(published.Lib_ResolvedDelegateProxy, "address, string", manager, "OVM_Messenger")
    assert.deepStrictEqual((yield* watch(resolved)).proxies, [{ kind: "resolved", implementations: [writer] }])
    for (const name of ["Another", "OVM_Messenger"]) yield* send(manager, "setAddress(string,address)", name, next)
    yield* alarms(`AddressSet on ${manager}: the address is now ${next}, was ${writer}, ${BY_ACCOUNT}`)

    const kernel = yield* deploy(published.Kernel, "bool", false)
    const index = entryOf(entryOf("0x0", hashOf("base")), zeroHash)
    const setApp = (app: Address) => wait(() => node.client.setStorageAt({ address: kernel, index, value: pad(app) }))
    yield* setApp(writer)
    const app = yield* deploy(published.AppProxyUpgradeable, "address, bytes32, bytes", kernel, zeroHash, "0x")
    const aragon = yield* watch(app)
    assert.deepStrictEqual(aragon.proxies, [{ kind: "custom", implementations: [writer] }])
    assert.include(aragon.blindSpots![0], `Who controls the contract ${shortHex(kernel)} was not found out`)
    yield* setApp(next)
    yield* alarms(`Its code was replaced: implementation is ${next}*`)

    const access = yield* deploy(openZeppelin("AccessManager"), "address", ACCOUNT)
    assert.deepStrictEqual((yield* watch(yield* deploy(contracts.Managed, "address", access))).control, [
      `Its authority is the AccessManager ${access}`,
      `The role admin of the AccessManager ${shortHex(access)} is the account ${ACCOUNT}, which obeys a single key`,
    ])
    yield* send(access, "grantRole(uint64,address,uint32)", 0n, OTHER, 0)
    yield* alarms(`RoleGranted on ${access}: ${OTHER} got the role 0 (ADMIN_ROLE), ${BY_ACCOUNT}`)

    const simple = yield* deploy(
      createRequire(import.meta.url)("account-abstraction-0.6.0/artifacts/SimpleAccount.json"),
      "address",
      OTHER,
    )
    const account = yield* inspect(
      yield* wait(() => chain.behind("eip-1967", simple, callData("initialize(address)", ACCOUNT))),
    )
    assert.include(account.summary, "is an ERC-4337 account with an owner")
    assert.include(
      account.suggestions.map(({ preset }) => preset.name),
      "deposits",
    )
  }),
)

it.live("an explorer's implementations and events are used, and what is not understood is said", () =>
  Effect.gen(function* () {
    const { resources, configure, inspect, generate, deploy, send, writer, watch, alarms } = yield* startControlPresets
    const target = yield* deploy(contracts.Namesakes)
    const [hidden, compound] = [yield* deploy(contracts.Delegator), yield* deploy(contracts.CompoundDelegator)]
    for (const proxy of [hidden, compound]) yield* send(proxy, "point(address)", target)
    const unknown = yield* inspect(hidden)
    assert.include(unknown.notes[0], "its code can delegate calls")
    assert.include(unknown.blindSpots![0], "was not understood")
    assert.include((yield* generate(compound, "role-changed"))[0]!.warning, "has the event RoleGranted(")
    assert.include((yield* inspect(compound)).blindSpots!.at(-1), "role-changed may never fire")

    const abi = parseAbi([
      "event RoleGranted((bytes32 role, address account) grant)",
      "event Transfer(address indexed src, address indexed dst, uint96 wad)",
    ])
    const explorer = yield* startReceiver()
    const verified = {
      [target.toLowerCase()]: { ABI: JSON.stringify(abi), ContractName: "Comptroller", Implementation: "" },
      [hidden.toLowerCase()]: { ABI: "[]", Proxy: "1", Implementation: target },
    }
    explorer.always(({ path }) => {
      const address = new URL(path, explorer.origin).searchParams.get("address")!
      return json({ status: "1", result: [verified[address] ?? { Address: address }] })
    })
    explorer.next(json({ status: "0", message: "NOTOK", result: "Max calls per sec rate limit reached (3/sec)" }))
    yield* configure({ abi_services: { etherscan_url: explorer.origin } })
    assert.deepStrictEqual<unknown>((yield* inspect(compound)).abi, abi)
    const found = yield* watch(hidden)
    assert.deepStrictEqual<unknown>([found.abi, found.names], [abi, { [hidden]: `Comptroller ${shortHex(hidden)}` }])
    const [large] = yield* resources.generateMonitors(found, "large-transfer", { amount: 5 })
    const { blockNumber } = yield* send(hidden, "pay(address,uint96)", OTHER, 5n)
    assert.lengthOf(yield* resources.testMonitor(large!.definition, Number(blockNumber)), 1)
    yield* send(hidden, "grant(address)", OTHER)
    yield* alarms(`RoleGranted on ${hidden}*${OTHER}*${BY_ACCOUNT}`)
    yield* send(hidden, "point(address)", writer)
    yield* alarms(`Its code was replaced: implementation is ${writer}*`)
  }),
)

it.live("the walk ends at cycles and at its limit, and names cannot be forged", () =>
  Effect.gen(function* () {
    const { chain, inspect, generate, deploy } = yield* startControlPresets
    const [outer, inner] = [yield* wait(() => chain.safe("1.4.1")), yield* wait(() => chain.safe("1.3.0"))]
    yield* wait(() => chain.execute(outer, outer, callData("addOwnerWithThreshold(address,uint256)", inner, 2n)))
    yield* wait(() => chain.execute(inner, inner, callData("enableModule(address)", outer)))
    assert.deepStrictEqual((yield* inspect(outer)).control, [
      "It needs 2 of 2 owners",
      `Its co-owner is the Safe ${inner}, which needs 1 of 1 owner`,
      `The module of the Safe ${shortHex(inner)} is the Safe ${shortHex(outer)}, as above`,
    ])

    // They look alike when they are shortened.
    const admins = Array.from({ length: 17 }, (_, i) => pad(`0x${i + 10}0000`, { size: 20 }))
    const listed = yield* deploy(contracts.Listed, "address[]", admins)
    assert.include((yield* inspect(listed)).blindSpots![0], `only 16 addresses; add these yourself: ${admins[16]}`)
    assert.lengthOf(new Set((yield* generate(listed, "control-changed")).map(({ definition }) => definition.id)), 16)

    for (const [symbol, word] of Object.entries({
      USDC: "USDC",
      "USDC 0xA0b8": "Token",
      "USD\u0421": "Token",
      "a.com": "Token",
    })) {
      const token = yield* wait(() => chain.token(symbol))
      assert.strictEqual((yield* inspect(token)).names![token], `${word} ${shortHex(token)}`)
    }
  }),
)

it.live("an upgrade is reported without its old value if the node has no old state", () =>
  Effect.gen(function* () {
    const { resources } = yield* startControlPresets
    const node = yield* anvil(["--prune-history"])
    const chain = new StandardContracts(node)
    const [first, next] = [yield* wait(() => chain.token()), yield* wait(() => chain.token())]
    const proxy = yield* wait(() => chain.deploy("ZeppelinOsProxy", "address", first))
    const { blockNumber } = yield* wait(() => chain.send(proxy, "upgradeTo(address)", next))
    const config = { chain_id: 31337, url: node.url, confirmations: 0 }
    yield* resources.putNetwork({ id: "pruned", module: "evm-rpc", config, names: { [proxy]: "Vault" } })
    const [monitor] = yield* resources.generateMonitors(
      yield* resources.inspectAddress("pruned", proxy),
      "proxy-upgraded",
      {},
    )
    const [match] = yield* resources.testMonitor(monitor!.definition, Number(blockNumber))
    assert.strictEqual(
      (yield* resources.message(match!)).text,
      `Upgraded on Vault: the implementation is now ${shortHex(next)}, ${BY_ACCOUNT}`,
    )
  }),
)
