/* The form of a case in the table of standards. */
import type { Address } from "viem"
import type { Anvil } from "../../../../support/anvil.ts"
import { ETHER } from "../../../../support/constants.ts"
import { callData, StandardContracts } from "../../../../support/standard-contracts.ts"

/** A change of control, after the pattern of its page. It is a call of the controller, or any other action. */
export type Step =
  | readonly [page: RegExp, sender: Address, signature: string, ...args: ReadonlyArray<unknown>]
  | readonly [page: RegExp, action: () => Promise<unknown>]

/**
 * Deploys a controller. The test watches a contract that obeys it, and takes the steps in their order.
 *
 * The steps must cause each declared event, and change each value that has no event. Each function that they call must be
 * listed under `functions.control` or `functions.upgrade`. After each step, the map of control must show whoever can
 * call those functions.
 */
export type Case = (
  contracts: StandardContracts,
  chain: Anvil,
) => Promise<{
  readonly address: Address
  readonly steps: ReadonlyArray<Step>
  /** The contract that obeys it. By default, the test deploys one that it owns. */
  readonly governed?: Address
  /** What the watch must name as unseen. */
  readonly blindSpot?: RegExp
  /** Guarded calls besides the steps. The map must show whoever can make one. */
  readonly guarded?: ReadonlyArray<readonly [to: Address, signature: string, ...args: ReadonlyArray<unknown>]>
  /** Whether nothing names some who can make such calls, so that the map can only say that its list is incomplete. */
  readonly hasHiddenActors?: true
  /** Lets a timelock take the first step, which must then page while it waits. */
  readonly empower?: (timelock: Address) => Promise<unknown>
}>

/** Sends a call in the name of any address, also of a contract. */
export const sendAs = async (chain: Anvil, sender: Address, to: Address, ...call: Parameters<typeof callData>) => {
  await chain.client.impersonateAccount({ address: sender })
  await chain.client.setBalance({ address: sender, value: ETHER })
  return new StandardContracts(chain).transact({ account: sender, to, data: callData(...call) })
}

export const takeStep = (chain: Anvil, to: Address, [, actor, signature, ...args]: Step): Promise<unknown> =>
  typeof actor === "function" ? actor() : sendAs(chain, actor, to, signature!, ...args)
