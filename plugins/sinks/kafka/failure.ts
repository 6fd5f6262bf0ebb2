import { protocolErrors, protocolErrorsCodesById } from "@platformatic/kafka"
import { type DeliveryError, Permanent, TooLarge, Transient } from "../../../core/plugin/index.ts"
import { type Address, formatAddress } from "../../shared/broker/settings.ts"
import { blocked } from "../../shared/destination/client.ts"

const NEW_LEADER = "the next attempt asks for the new one. If this recurs, check that the cluster's brokers are up"
const FEW_REPLICAS =
  "too few replicas are in sync; bring their brokers back, or check min.insync.replicas against the replication factor"

/** Failures that the cluster may mend by itself. */
const PASSING: Readonly<Record<string, string>> = {
  NOT_LEADER_OR_FOLLOWER: `the partition's leader has changed; ${NEW_LEADER}`,
  LEADER_NOT_AVAILABLE: `the partition has no leader; ${NEW_LEADER}`,
  UNKNOWN_TOPIC_OR_PARTITION: "the partition has moved, or the topic was deleted; the next attempt finds out",
  NOT_ENOUGH_REPLICAS: FEW_REPLICAS,
  NOT_ENOUGH_REPLICAS_AFTER_APPEND: FEW_REPLICAS,
  REQUEST_TIMED_OUT: "the replicas did not confirm in time; if this recurs, check their brokers",
  KAFKA_STORAGE_ERROR: "the broker cannot write; check its disks",
}

const ADVICE: Readonly<Record<string, string>> = {
  TOPIC_AUTHORIZATION_FAILED: "allow this user to write to the topic, and check its name",
  INVALID_TOPIC_EXCEPTION: "set topic to one that clients may write to",
  INVALID_TIMESTAMP: "correct the clock of this server or of the broker",
}

/** Classifies the error code that a broker gave for a topic or one of its partitions. */
export const refusalOf = (broker: Address, topic: string, code: number): DeliveryError => {
  const name = protocolErrorsCodesById[code] ?? `error ${code}`
  const known = protocolErrors[name]
  const reason = `${formatAddress(broker)}: topic ${topic}: ${name}`
  if (name === "MESSAGE_TOO_LARGE" || name === "RECORD_LIST_TOO_LARGE") {
    return new TooLarge({ reason: `${reason}: the message is too large; raise the topic's max.message.bytes` })
  }
  if (name === "INVALID_RECORD") {
    return new Permanent({ reason: `${reason}: the broker refuses the message; let the topic accept plain JSON` })
  }
  if (known?.canRetry) return new Transient({ reason: `${reason}: ${PASSING[name] ?? known.message}` })
  return blocked(reason, ADVICE[name] ?? "look for the cause in the broker's log")
}

export const unknownTopic = (broker: Address, topic: string): Transient =>
  blocked(`${formatAddress(broker)}: the topic ${topic} does not exist`, "create it, or correct topic")
