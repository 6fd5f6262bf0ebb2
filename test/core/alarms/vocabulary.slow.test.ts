import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { pad, zeroHash } from "viem"
import type { SinkEvent } from "../../../core/index.ts"
import evmRpc from "../../../plugins/sources/evm-rpc/index.ts"
import { ACCOUNT } from "../../support/anvil.ts"
import { deployAave } from "../../support/protocols/aave.ts"
import { type Compiled, Deployer, startSourcify, USERS } from "../../support/protocols/deployer.ts"
import { databaseFile, resourcesOf, startRuntime } from "../../support/runtime.ts"
import { openZeppelin } from "../../support/standard-contracts.ts"
import { waitFor } from "../../support/wait.ts"
import { networkOf } from "../../support/watch-harness.ts"
import { startMiningChain } from "./mining-chain.ts"

it.live("names the calls and roles of Aave by fetched and given ABIs, also after a restart without a node", () =>
  Effect.gen(function* () {
    const { chain, node, contracts } = yield* startMiningChain
    const deployer = new Deployer(chain)
    const { provider, aclManager, oracle, configurator, weth } = yield* Effect.promise(() => deployAave(deployer))
    const [timelock, safe] = yield* Effect.promise(async () => {
      const artifact = openZeppelin("TimelockController") as Compiled
      const lock = await deployer.deploy(artifact, 3600n, [ACCOUNT], [ACCOUNT], ACCOUNT)
      const wallet = await contracts.safe("1.4.1")
      await provider.send("transferOwnership", lock.address)
      await aclManager.send("addRiskAdmin", wallet)
      return [lock, wallet] as const
    })
    // Sourcify knows all contracts but the ACL manager.
    const abi = deployer.abis.get(aclManager.address)!
    deployer.abis.delete(aclManager.address)
    const network = networkOf(node.url)
    const config = { ...network.config, abi_services: { sourcify_url: yield* startSourcify(deployer) } }
    const told: Array<Extract<SinkEvent, { type: "match" }>> = []
    const deliver = (event: SinkEvent) => Effect.sync(() => void (event.type === "match" && told.push(event)))
    const path = yield* databaseFile
    const start = Effect.map(
      startRuntime({
        path,
        plugins: [evmRpc],
        resources: {
          networks: [{ ...network, config }],
          sinks: [{ id: "out", deliver }],
          routes: [{ id: "all", match: {}, sinks: ["out"] }],
        },
      }),
      resourcesOf,
    )
    const named = { Provider: provider, Oracle: oracle, Configurator: configurator, Risk: { address: safe } }
    const watchWith = (keys: object) => ({
      id: "aave",
      addresses: [
        { network: "n", address: aclManager.address, name: "ACL", ...keys },
        ...Object.entries(named).map(([name, { address }]) => ({ network: "n", address, name })),
      ],
    })
    const EXPECTED = [
      /scheduled a call that calls setAssetSources\(assets 0x\S+, sources 0x7099…79C8\) on Oracle\./,
      /scheduled a call that gives 0x7099…79C8 the role POOL_ADMIN_ROLE on ACL\./,
      // The timelock is not in the watch, but controls the provider.
      /scheduled a call that calls cancel\(id 0x0000…0001\) on Timelock/,
      /Risk ran a transaction that calls configureReserveAsCollateral\(asset 0x\S+, ltv 7,000, liquidationThreshold 8,250, liquidationBonus 10,500\) on Configurator/,
      /0x7099…79C8 got the role POOL_ADMIN_ROLE from/,
    ]
    const textsOf = (resources: Effect.Success<typeof start>) =>
      Effect.suspend(() => Effect.forEach([...told], (one) => Effect.map(resources.message(one), ({ text }) => text)))
    const missingIn = (texts: ReadonlyArray<string>) => EXPECTED.filter((one) => !texts.some((text) => one.test(text)))

    yield* Effect.scoped(
      Effect.gen(function* () {
        const resources = yield* start
        const addresses = Effect.map(resources.watches, ([watch]) => watch!.addresses)
        yield* resources.putWatch(watchWith({}))
        const [before] = yield* waitFor("all are inspected", addresses, (all) => all.every((one) => one.inspectedAt))
        const revisionOf = Effect.map(
          resources.monitors,
          (all) => all.find(({ title }) => title === "Role changed on ACL")!.revision,
        )
        const revision = yield* revisionOf
        yield* resources.putWatch(watchWith({ abi }))
        yield* waitFor("the ABI is used", addresses, ([acl]) => acl!.inspectedAt! > before!.inspectedAt!)
        assert.strictEqual(yield* revisionOf, revision)
        yield* waitFor("the Safe's transactions are watched", resources.monitors, (all) =>
          all.some(({ id }) => id.includes("safe-executed")),
        )

        yield* Effect.promise(async () => {
          const role = await aclManager.read("POOL_ADMIN_ROLE")
          for (const [{ address }, data] of [
            [oracle, oracle.encode("setAssetSources", [weth.token.address], [USERS[0]])],
            [aclManager, aclManager.encode("grantRole", role, USERS[0])],
            [timelock, timelock.encode("cancel", pad("0x01"))],
          ] as const)
            await timelock.send("schedule", address, 0n, data, zeroHash, zeroHash, 3600n)
          const limits = configurator.encode("configureReserveAsCollateral", weth.token.address, 7000n, 8250n, 10_500n)
          await contracts.execute(safe, configurator.address, limits)
          await aclManager.send("addPoolAdmin", USERS[0])
        })
        yield* waitFor("each is told", textsOf(resources), (texts) => missingIn(texts).length === 0)
      }),
    )
    node.fateOf = () => "fail"
    assert.isEmpty(missingIn(yield* textsOf(yield* start)))
  }),
)
