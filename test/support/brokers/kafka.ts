import { execFile } from "node:child_process"
import { tmpdir } from "node:os"
import { promisify } from "node:util"
import { Effect } from "effect"
import { launchProgram } from "../process.ts"
import { programPath } from "../programs.ts"
import { type Behaviour, startProxy } from "./kafka-proxy.ts"
import type { Consumed } from "./story.ts"

export interface KafkaRecord extends Consumed {
  readonly type: string
  readonly network: string
  readonly key: string
  readonly partition: number
}

const BROKERS = /replaced with (\S+)\n/

/** Starts librdkafka's mock cluster of three brokers. It creates a topic of four partitions when one is asked for. */
export const startMockCluster = Effect.gen(function* () {
  const kcat = programPath("kcat")
  const options = "-P -b unused -t unused -X test.mock.num.brokers=3".split(" ")
  const mock = yield* launchProgram([kcat, ...options], { cwd: tmpdir(), env: {}, hasInput: true })
  yield* mock.waitUntil("the mock cluster is up", () => BROKERS.test(mock.output.stderr))
  const urls = BROKERS.exec(mock.output.stderr)![1]!.split(",")

  const run = (args: ReadonlyArray<string>, input = "") =>
    Effect.promise(async () => {
      const running = promisify(execFile)(kcat, ["-b", urls.join(), ...args], { maxBuffer: 2 ** 26 })
      running.child.stdin!.end(input)
      return (await running).stdout
    })

  return {
    urls,
    /** Writes a message as librdkafka does with the partitioner of Kafka's own producer. */
    produce: (topic: string, key: string) => run(["-P", "-t", topic, "-k", key, "-X", "partitioner=murmur2"], "kcat\n"),
    /** Reads a topic with kcat, which also verifies the checksums. */
    consume: (topic: string): Effect.Effect<ReadonlyArray<KafkaRecord>> =>
      Effect.map(
        run(["-C", "-t", topic, ..."-e -q -J -X check.crcs=true -X fetch.wait.max.ms=10".split(" ")]),
        (lines) =>
          lines
            .split("\n")
            .filter(Boolean)
            .map((line) => {
              const { headers = [], key, partition, payload } = JSON.parse(line)
              const header = (name: string): string => headers[headers.indexOf(name) + 1]
              return {
                id: header("id"),
                type: header("type"),
                network: header("network"),
                body: payload,
                key,
                partition,
              }
            }),
      ),
  }
})
export type MockCluster = Effect.Success<typeof startMockCluster>

let topics = 0

/** A new topic behind proxies. `config` is that of a sink that knows only the first of them. */
export const startTopic = Effect.fnUntraced(function* (cluster: MockCluster, behaviour: Behaviour = {}) {
  const topic = `topic-${++topics}`
  const proxy = yield* startProxy(cluster.urls, behaviour)
  const config = { urls: [`kafka://127.0.0.1:${proxy.ports[0]}`], topic }
  return { ...proxy, behaviour, config, consume: cluster.consume(topic) }
})
