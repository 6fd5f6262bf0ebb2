import { type MessageRecord, murmur2, ProduceAcks, produceV7, protocolErrors } from "@platformatic/kafka"
import { Clock, Effect, type Scope } from "effect"
import { type DeliveryError, type Egress, Transient } from "../../../core/plugin/index.ts"
import type { BrokerMessage } from "../../shared/broker/message.ts"
import { type Endpoint, formatAddress } from "../../shared/broker/settings.ts"
import { refusalOf, unknownTopic } from "./failure.ts"
import { type Link, makeSession, type Session } from "./session.ts"
import type { Settings } from "./settings.ts"

/** The brokers of a topic, as one of them knows them. */
export interface Cluster {
  /**
   * Sends the messages of one network as one record batch, which Kafka stores whole or not at all.
   * @param unanswered runs if the batch may still be on its way
   */
  readonly produce: (
    messages: ReadonlyArray<BrokerMessage>,
    unanswered: () => void,
  ) => Effect.Effect<void, DeliveryError>
  /** Checks the cluster by logging in at the leader of each partition. */
  readonly check: Effect.Effect<void, DeliveryError>
  /**
   * Whether the metadata can still be renewed. It is false once the broker that tells of the others has not answered.
   */
  readonly isKnown: () => boolean
}

/** How long the leader waits for its replicas. It ends before the attempt does, to give a better reason. */
const REPLICATION_MS = 8_000
const METADATA_MS = 60_000

const NO_TOPIC = protocolErrors["UNKNOWN_TOPIC_OR_PARTITION"]!.code
const NO_LEADER = protocolErrors["LEADER_NOT_AVAILABLE"]!.code
const UNKNOWN = protocolErrors["UNKNOWN_SERVER_ERROR"]!.code

/** The partition of a network's messages. It uses the same hash as Kafka's own producer. */
const partitionOf = (network: string, partitions: number): number => (murmur2(network) & 0x7f_ff_ff_ff) % partitions

/**
 * A message as a record. Its key is the id, so that compaction, which keeps one record of each key, removes only
 * duplicates.
 */
const recordOf = ({ id, type, network, body }: BrokerMessage, topic: string, partition: number): MessageRecord => ({
  topic,
  partition,
  key: Buffer.from(id),
  value: Buffer.from(body),
  headers: new Map([
    [Buffer.from("id"), Buffer.from(id)],
    [Buffer.from("type"), Buffer.from(type)],
    [Buffer.from("network"), Buffer.from(network)],
  ]),
})

/**
 * Asks `endpoint` for the topic. The other brokers get its login and TLS settings.
 * @param named takes the brokers that it names
 */
export const openCluster = Effect.fnUntraced(function* (
  endpoint: Endpoint,
  { topic, mechanism }: Settings,
  named: (brokers: ReadonlyArray<Endpoint>) => void,
): Effect.fn.Return<Cluster, Transient, Egress | Scope.Scope> {
  const context = yield* Effect.context<Egress | Scope.Scope>()
  const sessions = new Map<string, Session>()
  let isKnown = true

  const sessionAt = Effect.fnUntraced(function* (broker: Endpoint) {
    const address = formatAddress(broker)
    if (!sessions.has(address)) sessions.set(address, yield* Effect.provide(makeSession(broker, mechanism), context))
    return sessions.get(address)!
  })

  const describeTopic = ({ connection, metadata }: Link) => metadata.async(connection, [topic], false)

  const askMetadata = Effect.gen(function* () {
    const { ask } = yield* sessionAt(endpoint)
    const { brokers, topics } = yield* Effect.tapError(ask(describeTopic), () => Effect.sync(() => (isKnown = false)))
    const byId = new Map(brokers.map(({ nodeId, host, port }) => [nodeId, { ...endpoint, host, port }]))
    named([...byId.values()])
    const { errorCode = NO_TOPIC, partitions = [] } = topics[0] ?? {}
    const leaders = partitions
      .toSorted((a, b) => a.partitionIndex - b.partitionIndex)
      .map(({ leaderId }) => byId.get(leaderId))
    return { errorCode, leaders, expiresAt: (yield* Clock.currentTimeMillis) + METADATA_MS }
  })

  let metadata = yield* askMetadata

  /** The leader of each partition. The metadata is requested again once it has expired. */
  const leaders = Effect.gen(function* () {
    if ((yield* Clock.currentTimeMillis) >= metadata.expiresAt) metadata = yield* askMetadata
    const { errorCode, leaders } = metadata
    if (errorCode === NO_TOPIC) return yield* unknownTopic(endpoint, topic)
    if (errorCode !== 0 || leaders.length === 0) return yield* refusalOf(endpoint, topic, errorCode || NO_LEADER)
    return leaders
  })

  const askLeader = <A>(leader: Endpoint, request: (link: Link) => Promise<A>) =>
    Effect.flatMap(sessionAt(leader), ({ ask }) => ask(request)).pipe(
      Effect.mapError(
        ({ reason, blocked = false }) =>
          new Transient({
            reason: `${reason} (the cluster's advertised.listeners name this address for a leader of ${topic})`,
            blocked,
          }),
      ),
    )

  const produce = Effect.fnUntraced(
    function* (messages: ReadonlyArray<BrokerMessage>, unanswered: () => void) {
      const all = yield* leaders
      const partition = partitionOf(messages[0]!.network, all.length)
      const leader = all[partition]
      if (leader === undefined) return yield* refusalOf(endpoint, topic, NO_LEADER)
      const records = messages.map((message) => recordOf(message, topic, partition))
      let isSent = false
      const answer = yield* askLeader(leader, ({ connection }) => {
        isSent = true
        return produceV7.api.async(connection, ProduceAcks.ALL, REPLICATION_MS, records)
      }).pipe(Effect.onError(() => Effect.sync(() => isSent && unanswered())))
      const code = (answer as produceV7.ProduceResponse).responses[0]?.partitionResponses[0]?.errorCode ?? UNKNOWN
      if (code !== 0) return yield* refusalOf(leader, topic, code)
    },
    Effect.tapErrorTag("Transient", () => Effect.sync(() => (metadata.expiresAt = 0))),
  )

  const check = Effect.gen(function* () {
    const distinct = new Set(yield* leaders)
    yield* Effect.forEach(
      distinct,
      (leader) =>
        leader === undefined ? Effect.fail(refusalOf(endpoint, topic, NO_LEADER)) : askLeader(leader, describeTopic),
      { concurrency: "unbounded" },
    )
  })

  return { produce, check, isKnown: () => isKnown }
})
