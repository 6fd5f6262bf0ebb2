/*
 * The confirmations of a network that all blocks read so far have. They are stored, because a restart must tell a raised
 * wait, which holds back late matches, from an unchanged one, which must not.
 */
import { Effect, Option, Schema } from "effect"
import { Confirmations } from "../../model/confirmations.ts"
import { startOf } from "../../model/cursor.ts"
import { PASSED_WAIT_KEY } from "../../storage/operations/unconfirmed.ts"
import { OwnedNetwork } from "../ownership/owned-network.ts"

const decode = Schema.decodeUnknownOption(Schema.fromJsonString(Confirmations))

const readRecords = OwnedNetwork.use(({ network, storage }) =>
  Effect.map(storage.records(network, { after: { key: PASSED_WAIT_KEY, value: "" }, limit: 1 }), (records) =>
    records.filter(({ key }) => key === PASSED_WAIT_KEY),
  ),
)

/** Reads the passed wait. It is 0 if none is known, which can delay late matches, but never sends one early. */
export const readPassedWait = Effect.map(readRecords, ([record]) => Option.getOrElse(decode(record?.value), () => 0))

/** Replaces the passed wait. Its record has a cursor that no rollback removes. */
export const storePassedWait = Effect.fnUntraced(function* (wait: Confirmations) {
  const { owner, storage } = yield* OwnedNetwork
  const records = wait === 0 ? [] : [{ key: PASSED_WAIT_KEY, value: JSON.stringify(wait), cursor: startOf(0) }]
  yield* storage.changeStart(owner, { moveTo: null, records, forget: yield* readRecords })
})
