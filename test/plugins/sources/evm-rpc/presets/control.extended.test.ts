import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { pad } from "viem"
import { shortHex } from "../../../../../core/plugin/index.ts"
import { ADMIN_SLOTS, SLOTS } from "../../../../../plugins/sources/evm-rpc/inspection/proxies.ts"
import contracts from "../../../../support/contracts/Control.json" with { type: "json" }
import { backtest } from "../../../../core/history/backtest/support.ts"
import { ACCOUNT } from "../../../../support/anvil.ts"
import { callData, openZeppelin } from "../../../../support/standard-contracts.ts"
import { wait } from "../../../../support/wait.ts"
import { BY_ACCOUNT, controlMonitors, OTHER, startControlPresets } from "./control-presets.ts"

it.live("control is followed from a proxy to a Safe, and each change along it is one alarm", () =>
  Effect.gen(function* () {
    const { chain, inspect, deploy, send, writer, watch, alarms, write, writeInSafe } = yield* startControlPresets
    const next = yield* deploy(contracts.Writer)
    const proxy = yield* wait(() =>
      chain.behind("eip-1967", writer, callData("write(bytes32,bytes32)", pad("0x0"), pad("0x0"))),
    )
    const admin = yield* wait(() => chain.addressIn(proxy, ADMIN_SLOTS["eip-1967"]))
    const safe = yield* wait(() => chain.safe("1.4.1"))
    const timelock = yield* deploy(
      openZeppelin("TimelockController"),
      "uint256, address[], address[], address",
      7200n,
      [safe],
      [safe],
      safe,
    )
    const upgrade = (to: string) => send(admin, "upgradeAndCall(address,address,bytes)", proxy, to, "0x")

    yield* watch(proxy)
    yield* upgrade(next)
    yield* alarms(`Upgraded on ${proxy}: the implementation is now ${next}, was ${writer}, ${BY_ACCOUNT}`)
    yield* upgrade(writer)
    yield* upgrade(next)
    yield* alarms(`*is now ${writer}, was ${next}*`, `*is now ${next}, was ${writer}*`)
    yield* write(proxy, SLOTS["eip-1967"], writer)
    yield* alarms(`Its code was replaced: implementation is ${writer}, was ${next} on ${proxy}, ${BY_ACCOUNT}`)
    yield* send(proxy, "pretend(address,bytes32,bytes32)", writer, SLOTS["eip-1967"], pad(next))
    yield* alarms("Upgraded*as before this block*", `Its code was replaced: implementation is ${next}*`)
    yield* send(admin, "transferOwnership(address)", timelock)
    yield* alarms(`OwnershipTransferred on ${admin}: the owner is now ${timelock}, was *, ${BY_ACCOUNT}`)

    const found = yield* watch(proxy)
    assert.deepStrictEqual(found.control, [
      `Its proxy admin is the ProxyAdmin ${admin}`,
      `The owner of the ProxyAdmin ${shortHex(admin)} is the timelock ${timelock}, which delays calls by 2 h`,
      `The role admin of the timelock ${shortHex(timelock)} is itself`,
      `The role admin and proposer of the timelock ${shortHex(timelock)} is the Safe ${safe}, which needs 1 of 1 owner`,
    ])
    assert.strictEqual(found.names![safe], `Safe ${shortHex(safe)}`)
    const definitions = controlMonitors(found).map(({ definition }) => definition)
    assert.lengthOf(new Set(definitions.map(({ id }) => id)), definitions.length)
    // Its code and the calls of its Safe are watched only if the timelock itself is added.
    for (const { definition } of controlMonitors(yield* inspect(timelock)))
      if (!/code-changed$|-calls-/.test(definition.id)) assert.deepInclude(definitions, definition)

    yield* write(proxy, ADMIN_SLOTS["eip-1967"], OTHER)
    yield* alarms(`admin is ${OTHER}, was ${admin} on ${proxy}, ${BY_ACCOUNT}`)
    yield* wait(() => chain.execute(safe, safe, callData("addOwnerWithThreshold(address,uint256)", OTHER, 1n)))
    yield* alarms(`AddedOwner on ${safe}: ${OTHER} is now an owner, ${BY_ACCOUNT}`)
    yield* writeInSafe(safe, "0x0", writer)
    yield* alarms(
      `warning: *makes a delegate call to ${writer}*`,
      `Its code was replaced: implementation is ${writer}, was * on ${safe}, ${BY_ACCOUNT}`,
    )
    yield* alarms()
  }),
)

it.live("a deployment is no change of control, but what follows it before the next sample is", () =>
  Effect.gen(function* () {
    const { node, chain, resources, configure, catchUp, inspect, deploy, send, writer, alarms, write } =
      yield* startControlPresets
    yield* catchUp
    // The network stays before the deployments until the monitors are there.
    yield* configure({ confirmations: 100 })
    const nonce = yield* wait(() => node.client.getTransactionCount({ address: ACCOUNT }))
    const [taken, owned] = [yield* deploy(contracts.OwnedWriter), yield* deploy(contracts.OwnedWriter)]
    const [renounced, switches] = [yield* deploy(contracts.OwnedWriter), yield* deploy(contracts.Switches)]
    const blank = yield* wait(() => chain.deploy("Silent"))
    const proxy = yield* wait(() => chain.behind("beacon", writer, "0x"))
    for (const address of [owned, taken, renounced, switches, blank, proxy, yield* wait(() => chain.timelock())])
      for (const { definition } of controlMonitors(yield* inspect(address)))
        yield* resources.putMonitor({ ...definition, sinks: [] })
    yield* write(taken, "0x0", OTHER)
    yield* configure()
    yield* alarms(`owner is ${OTHER}, was ${ACCOUNT} on ${taken}, ${BY_ACCOUNT}`)

    yield* send(blank, "set(address,bool)", OTHER, false)
    yield* alarms(`owner is ${OTHER}, was the zero address on ${blank}, ${BY_ACCOUNT}`)
    yield* send(renounced, "renounceOwnership()")
    yield* alarms(`OwnershipTransferred on ${renounced}*${BY_ACCOUNT}`)
    yield* write(renounced, "0x0", OTHER)
    yield* alarms(`owner is ${OTHER}, was the zero address on ${renounced}, ${BY_ACCOUNT}`)

    // It is destroyed and deployed again between two samples.
    yield* wait(async () => {
      await node.mine(1)
      await node.client.setCode({ address: taken, bytecode: "0x" })
      await node.client.setStorageAt({ address: taken, index: 0, value: pad("0x0") })
      await node.client.setNonce({ address: taken, nonce: 0 })
      await node.client.setNonce({ address: ACCOUNT, nonce })
      await node.mine(1)
    })
    assert.strictEqual(yield* deploy(contracts.OwnedWriter, "string", "again"), taken)
    yield* alarms(`owner is ${ACCOUNT}, was ${OTHER} on ${taken}*`)

    const to = Number(yield* wait(() => node.client.getBlockNumber()))
    for (const { definition } of controlMonitors(yield* inspect(switches)))
      assert.isEmpty((yield* backtest(resources, definition, { from: 0, to })).matches, definition.id)
  }),
)

it.live("the end of a pause is reported once, however the pause began", () =>
  Effect.gen(function* () {
    const { deploy, send, watch, alarms, write } = yield* startControlPresets
    for (const wasPaused of [false, true]) {
      const switches = yield* deploy(contracts.Switches)
      const [pause, unpause] = [send(switches, "pause(uint256)", 1n), send(switches, "unpause(uint256)", 0n)]
      if (wasPaused) yield* pause
      yield* watch(switches)
      if (wasPaused) yield* Effect.andThen(unpause, alarms("The pause has ended*"))
      yield* Effect.andThen(pause, alarms("Paused on*"))
      yield* alarms()
      yield* Effect.andThen(unpause, alarms("Resolved*ended the pause*"))
      yield* Effect.andThen(write(switches, "0x0", "0x1"), alarms("It is paused*"))
      yield* Effect.andThen(unpause, alarms("The pause has ended*"))
    }
  }),
)
