import { Effect } from "effect"
import { deployGovernor, VOTE } from "../../plugins/sources/evm-rpc/queues/queues.ts"
import { anvil } from "../../support/anvil.ts"
import { THIEF, usd } from "../../support/constants.ts"
import governance from "../../support/contracts/Governance.json" with { type: "json" }
import { respond, startReceiver } from "../../support/receiver.ts"
import { callData, StandardContracts } from "../../support/standard-contracts.ts"
import { wait, waitFor } from "../../support/wait.ts"
import { networkOf, QUIET } from "../../support/watch-harness.ts"
import type { ConsoleOptions, TestConsole } from "./start.ts"

/** What the network's `names` call the treasury. Its watch gives it no name. */
export const HOSTILE_NAME = "<b>Cold</b>\u202Ewallet"

/** A Safe with 1,000,000 USD, an exchange that a governor controls, and a sink whose receiver refuses everything. */
export const startTreasury = Effect.gen(function* () {
  const chain = yield* anvil()
  const contracts = new StandardContracts(chain)
  const ledger = yield* startReceiver()
  ledger.always(respond(401))
  const token = yield* wait(() => contracts.token())
  const address = yield* wait(() => contracts.safe("1.4.1"))
  const governor = yield* wait(() => deployGovernor(chain))
  const exchange = yield* wait(() => contracts.deploy(governance.Exchange, "address", governor.executor))
  yield* wait(() => contracts.send(token, "mint(address,uint256)", address, usd(1_000_000)))
  yield* wait(() => contracts.transact({ to: address, value: 10n ** 18n }))

  const addresses = [
    { network: "n", address, presets: { "funds-leaving": { tokens: token } } },
    { network: "n", address: exchange, name: "Exchange" },
    { network: "n", address: governor.address, name: "Senate" },
  ]
  const options: ConsoleOptions = {
    tokens: true,
    resources: {
      networks: [{ ...networkOf(chain.url), names: { [address]: HOSTILE_NAME } }],
      sinks: [{ id: "ledger", module: "webhook", config: { url: ledger.origin } }],
      routes: [{ id: "all", match: {}, sinks: ["ledger"] }],
      watches: [{ id: "protocol", addresses, presets: QUIET }],
    },
  }
  /** Mines enough for a new sample. */
  const mine = () => chain.client.mine({ blocks: 2, interval: 31 })

  /** Waits until the addresses are inspected, and the treasury's balances are read. */
  const ready = async (app: TestConsole) => {
    const watch = wait(() => app.api('{ watch(id: "protocol") { addresses { inspectedAt } } }'))
    await app.run(
      waitFor("all are inspected", watch, (data) => data.watch.addresses.every((entry: any) => entry.inspectedAt)),
    )
    const holdings = Effect.delay(
      wait(() => mine().then(() => app.api("{ largestHoldings { balance } }"))),
      300,
    )
    await app.run(waitFor("the balances are read", holdings, (data) => data.largestHoldings.length === 2))
  }

  return {
    options,
    address,
    mine,
    ready,
    /** Sends the thief whole USD of the treasury. */
    pay: (amount: number) =>
      contracts.execute(address, token, callData("transfer(address,uint256)", THIEF, usd(amount))),
    proposeTakeover: () => governor.propose([{ to: exchange, data: callData("transferOwnership(address)", THIEF) }]),
    endVote: () => chain.client.increaseTime({ seconds: VOTE }),
  }
})

export type Treasury = Effect.Success<typeof startTreasury>
