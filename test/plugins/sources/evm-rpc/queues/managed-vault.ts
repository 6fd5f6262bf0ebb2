import { Effect } from "effect"
import { ACCOUNT } from "../../../../support/anvil.ts"
import control from "../../../../support/contracts/Control.json" with { type: "json" }
import { openZeppelin } from "../../../../support/standard-contracts.ts"
import { wait } from "../../../../support/wait.ts"
import { startQueueWatch } from "./queue-watch.ts"
import { type Call, DELAY } from "./queues.ts"

/** A vault of 1,000 USD under OpenZeppelin's AccessManager, whose admin must schedule each call. */
export const startManagedVault = Effect.gen(function* () {
  const harness = yield* startQueueWatch()
  const { contracts, token } = harness
  const manager = yield* wait(() => contracts.deploy(openZeppelin("AccessManager"), "address", ACCOUNT))
  const vault = yield* wait(() => contracts.deploy(control.ManagedVault, "address", manager))
  yield* wait(() => contracts.send(manager, "grantRole(uint64,address,uint32)", 0n, ACCOUNT, DELAY))
  yield* harness.mint(vault, 1000)

  const schedule = ({ to, data }: Call) =>
    wait(async () => {
      const { logs } = await contracts.send(manager, "schedule(address,bytes,uint48)", to, data, 0)
      return {
        id: logs[0]!.topics[1]!,
        execute: () => contracts.send(manager, "execute(address,bytes)", to, data),
        callDirectly: () => contracts.transact({ account: ACCOUNT, to, data }),
        cancel: () => contracts.send(manager, "cancel(address,address,bytes)", ACCOUNT, to, data),
      }
    })
  const watchVault = harness.watch([{ address: vault, name: "Vault", presets: { "funds-leaving": { tokens: token } } }])
  return { ...harness, manager, vault, schedule, watchVault }
})
