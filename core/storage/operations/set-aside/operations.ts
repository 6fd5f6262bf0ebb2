import { Effect } from "effect"
import type { Owner } from "../../network-row.ts"
import { all, type Database, ONCE, type Read, run, type Write } from "../../queries.ts"
import { type Decided, decidePayment, type Decision } from "./decisions.ts"
import { ENDED, type EndedDefinition, endedDefinitionSql } from "./ended-definitions.ts"
import { readSetAsidePayments, type SetAsideFilter, type SetAsidePayment, setAsideSql } from "./payments.ts"
import type { LedgerTerms } from "./screen.ts"
import {
  readUnconfirmedPayments,
  setAsideUnconfirmed,
  type UnconfirmedPage,
  type UnconfirmedPayment,
  type UnselectedPayment,
} from "./unconfirmed.ts"

export interface SetAsideOperations {
  /** @internal The payments that are or were set aside, in the order of their blocks. */
  readonly setAsidePayments: (filter: SetAsideFilter) => Read<ReadonlyArray<SetAsidePayment>>
  /** @internal Those of these dead letters that are payments which are set aside, and wait for a decision. */
  readonly setAsideAmong: (seqs: ReadonlyArray<number>) => Read<ReadonlyArray<number>>
  /** @internal Sends or discards a payment that is set aside. */
  readonly decidePayment: (owner: Owner, decision: Decision) => Write<Decided>
  /** @internal A page of the payments that wait for the confirmations of one sink or action, oldest first. */
  readonly unconfirmedPayments: (network: string, page: UnconfirmedPage) => Read<ReadonlyArray<UnconfirmedPayment>>
  /** @internal Sets payments aside for the ledgers that still wait for them. */
  readonly setAsideUnconfirmed: (
    owner: Owner,
    payments: ReadonlyArray<UnselectedPayment>,
    ledgers: LedgerTerms,
  ) => Write<void>
  /** @internal The ended definitions of a network's payment monitors that still have work, oldest first. */
  readonly endedDefinitions: (network: string) => Read<ReadonlyArray<EndedDefinition>>
  /** @internal All ended definitions of a network's payment monitors, including those that have finished. */
  readonly allEndedDefinitions: (network: string) => Read<ReadonlyArray<EndedDefinition>>
  /** @internal Stores how far an ended definition has read, and up to where it must. */
  readonly advanceEndedDefinition: (
    owner: Owner,
    progress: Pick<EndedDefinition, "number" | "next" | "head">,
  ) => Write<void>
}

export const setAsideOperations = ({ read, write }: Database): SetAsideOperations => ({
  setAsidePayments: (filter) => read("setAsidePayments", () => readSetAsidePayments(filter)),

  setAsideAmong: (seqs) =>
    read("setAsideAmong", function* () {
      return (yield* all<[number]>(setAsideSql.setAsideAmong, seqs)).flat()
    }),

  decidePayment: (owner, decision) =>
    write("decidePayment", owner, (network, now) => decidePayment(network, decision, now), ONCE),

  unconfirmedPayments: (network, page) => read("unconfirmedPayments", () => readUnconfirmedPayments(network, page)),

  setAsideUnconfirmed: (owner, payments, ledgers) =>
    write("setAsideUnconfirmed", owner, ({ id }, now) => setAsideUnconfirmed(id, payments, ledgers, now)),

  endedDefinitions: (network) =>
    read("endedDefinitions", () => ENDED.all(endedDefinitionSql.endedDefinitions, network)),

  allEndedDefinitions: (network) =>
    read("allEndedDefinitions", () => ENDED.all(endedDefinitionSql.allEndedDefinitions, network)),

  advanceEndedDefinition: (owner, { number, next, head }) =>
    Effect.asVoid(
      write("advanceEndedDefinition", owner, ({ id }) =>
        run(endedDefinitionSql.advanceEndedDefinition, id, number, next, head),
      ),
    ),
})
