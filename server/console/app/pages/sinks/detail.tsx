import { Link, Redirect } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { request } from "../../api/request.ts"
import { WithScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { Badge } from "../../ui/badge.tsx"
import { LinkButton } from "../../ui/button.tsx"
import { DefinitionSection } from "../../ui/definition.tsx"
import { Faults } from "../../ui/faults.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { NextStep } from "../../ui/next-step.tsx"
import { Notice } from "../../ui/notice.tsx"
import { Facts, Page, Section } from "../../ui/page.tsx"
import { DeleteButton, PauseButton } from "../../ui/resource-actions.tsx"
import { configFacts } from "../../ui/schema-form/config-facts.tsx"
import { isObject } from "../../ui/schema-form/schema.ts"
import { counted, formatDuration, formatInteger, Time, visible } from "../../ui/values.tsx"
import { Senders, WhyQuiet } from "./senders.tsx"
import { isActionsSink, NoSuchSink, SINKS, useSinkState } from "./state.tsx"
import { useTrials } from "./trials.tsx"
import { Unconfirmed } from "./unconfirmed.tsx"

const SINK = graphql(`
  query SinkPage($id: ID!) {
    sink(id: $id) {
      id
      module
      seed
      config
      buffer
      concurrency
      resets
      confirmations
      warning
      retry {
        maxAttempts
        maxBackoffMs
      }
      throttle {
        maxDeliveries
        windowMs
      }
      aggregate {
        maxBatch
        windowMs
      }
      state
      error
      failing
      backlog
      oldestWaitingAt
      lastDeliveredAt
      lastFailure
      lastFailureAt
    }
    plugins {
      name
      destination
    }
  }
`)

const DEAD_LETTERS = graphql(`
  query SinkDeadLetters($id: ID!) {
    deadLetters(sink: $id, first: 1) {
      totalCount
    }
  }
`)

const PAUSE = graphql(`
  mutation PauseSink($id: ID!) {
    pauseSink(id: $id) {
      id
    }
  }
`)

const RESUME = graphql(`
  mutation ResumeSink($id: ID!) {
    resumeSink(id: $id) {
      id
    }
  }
`)

const DELETE = graphql(`
  mutation DeleteSink($id: ID!, $discard: Boolean) {
    deleteSink(id: $id, discard: $discard)
  }
`)

type Sink = NonNullable<ResultOf<typeof SINK>["sink"]>

const DeadLetters = ({ id }: { readonly id: string }) => (
  <Loaded query={useApi(DEAD_LETTERS, { id }, { everyMs: 15_000 })}>
    {({ deadLetters: { totalCount } }) =>
      totalCount === 0 ? "0" : <Link href={paths.deadLetters({ sink: id })}>{counted(totalCount, "dead letter")}</Link>
    }
  </Loaded>
)

const Deliveries = ({ sink }: { readonly sink: Sink }) => (
  <Facts
    items={[
      ["Last delivery", <Time key="time" value={sink.lastDeliveredAt} />],
      [
        "Last failure",
        <>
          <Time value={sink.lastFailureAt} />
          {sink.lastFailure !== null && <p className="muted">{visible(sink.lastFailure)}</p>}
        </>,
      ],
      ["Backlog", formatInteger(sink.backlog)],
      ["Oldest waiting", sink.oldestWaitingAt && <Time key="time" value={sink.oldestWaitingAt} />],
      ["Dead letters", <DeadLetters key="count" id={sink.id} />],
    ]}
  />
)

/** Words a sink's `confirmations`, as in "12" or "btc: 5, ethereum: finalized". */
const confirmationsText = (value: unknown): string =>
  isObject(value)
    ? Object.entries(value)
        .map(([network, one]) => `${network}: ${one}`)
        .join(", ")
    : String(value)

const Settings = ({
  module,
  seed,
  config,
  buffer,
  retry,
  throttle,
  aggregate,
  concurrency,
  resets,
  confirmations,
}: Sink) => (
  <Facts
    items={[
      ["Plugin", module],
      ["Seed", seed && <code key="seed">{seed}</code>],
      ...configFacts(config),
      ["Confirmations", confirmations !== null && confirmationsText(confirmations)],
      ["Buffer", buffer === "DURABLE" ? "Durable, in the database" : "In memory"],
      [
        "Retry",
        `${buffer === "DURABLE" ? "Until it is delivered" : counted(retry.maxAttempts, "attempt")}, at most ${formatDuration(retry.maxBackoffMs)} apart`,
      ],
      ["Throttle", throttle && `${formatInteger(throttle.maxDeliveries)} per ${formatDuration(throttle.windowMs)}`],
      [
        "Digest",
        aggregate &&
          `Up to ${counted(aggregate.maxBatch, "match", "matches")} within ${formatDuration(aggregate.windowMs)}`,
      ],
      ["Concurrency", concurrency > 1 && concurrency],
      ["Resets", resets && "Sent after a restore"],
    ]}
  />
)

export default function SinkPage({ id }: { readonly id: string }) {
  const query = useApi(SINK, { id }, { everyMs: 5_000 })
  const { sink, plugins = [] } = query.data ?? {}
  const isDestination = plugins.some(({ name, destination }) => destination && name === sink?.module)
  const isPlainWebhook = sink?.module === "webhook" && isObject(sink.config) && sink.config["body_template"] == null
  const trials = useTrials(id, isDestination || isPlainWebhook, Boolean(sink?.failing))
  const sinkState = useSinkState()
  // A program that has dropped its actions lacks the plugin, and can delete the sink here.
  if (sink && isActionsSink(sink) && plugins.some(({ name }) => name === sink.module))
    return <Redirect replace to={paths.actions()} />
  const actions = sink && (
    <>
      <WithScope scope="OPERATE">
        {trials.buttons}
        <PauseButton
          name={id}
          state={sink.state}
          onPause={() => request(PAUSE, { id })}
          onResume={() => request(RESUME, { id })}
        >
          {sink.buffer === "DURABLE"
            ? "Its matches wait in its buffer until you resume it."
            : "Its matches become dead letters, which you can replay after you resume it."}
        </PauseButton>
      </WithScope>
      <WithScope scope="ADMIN">
        <DeleteButton
          name={id}
          seed={sink.seed}
          next={paths.sinks()}
          onDelete={(discard) => request(DELETE, { id, discard })}
        >
          Its settings and secrets are lost.
        </DeleteButton>
        <LinkButton variant="primary" href={paths.editSink(id)}>
          Edit
        </LinkButton>
      </WithScope>
    </>
  )
  return (
    <Page title={id} parent={SINKS} badges={sink && <Badge {...sinkState(sink)} />} actions={actions}>
      <Loaded query={query}>
        {() =>
          sink == null ? (
            <NoSuchSink />
          ) : (
            <>
              {trials.outcome}
              <NextStep sink={id} />
              <Faults kind="SINK" resource={id} />
              {sink.warning !== null && (
                <Notice tone="warning" title="Check its confirmations">
                  {visible(sink.warning)}
                </Notice>
              )}
              <WhyQuiet id={id} isDestination={isDestination} />
              <div className="columns">
                <Section title="Deliveries">
                  <div className="panel padded">
                    <Deliveries sink={sink} />
                  </div>
                </Section>
                <DefinitionSection kind="SINK" id={id}>
                  <Settings {...sink} />
                </DefinitionSection>
              </div>
              <Unconfirmed id={id} />
              <Senders id={id} />
            </>
          )
        }
      </Loaded>
    </Page>
  )
}
