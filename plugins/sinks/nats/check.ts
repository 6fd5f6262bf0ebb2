import { jetstream, JetStreamApiError, jetstreamManager } from "@nats-io/jetstream"
import { errors } from "@nats-io/transport-node"
import { Transient } from "../../../core/plugin/index.ts"
import type { Client } from "./connect.ts"
import { causeOf } from "./errors.ts"

/** The time limit of each of the check's two requests. Both end before the limit of the whole check. */
const ASK_MS = 2_400

/** The `err_code` of a message that expects another stream. */
const OTHER_STREAM = 10_060

/** Publishes a message that every stream refuses, since it expects one with a dot in its name, which none can have. */
const probe = async (client: Client, subject: string): Promise<void> => {
  const expect = { streamName: "blockwatcher.check" }
  try {
    await jetstream(client, { timeout: ASK_MS }).publish(subject, '{"type":"check"}', { expect })
  } catch (error) {
    if (error instanceof JetStreamApiError && error.code === OTHER_STREAM) return
    throw error
  }
  throw new Transient({ reason: `the answer from ${subject} is not a stream's; check that a stream stores it` })
}

/** Rejects like a publish unless a stream stores the subject. Resolves to a remark if that cannot be told. */
export const checkStream = async (client: Client, subject: string): Promise<string | void> => {
  try {
    await (await jetstreamManager(client, { checkAPI: false, timeout: ASK_MS })).streams.find(subject)
  } catch (error) {
    if (causeOf(error, errors.PermissionViolationError)) {
      return "the login is good, but this user may not ask whether a stream stores the subject"
    }
    // The API knows no stream beyond a leaf node, or in another account. Only a message gets there.
    await probe(client, subject)
  }
}
