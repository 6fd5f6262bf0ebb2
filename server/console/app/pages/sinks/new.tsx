import { Link } from "wouter"
import { useParameters } from "../../shell/location.ts"
import { paths } from "../../shell/paths.ts"
import { Empty } from "../../ui/empty.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Notice } from "../../ui/notice.tsx"
import { Page, Section } from "../../ui/page.tsx"
import { type Plugin, usePlugins } from "../../ui/schema-form/plugins.ts"
import { SinkForm } from "./form.tsx"
import "./sinks.css"
import { isActionsSink, SINKS } from "./state.tsx"

/** The built-in plugins, in the order in which they are offered. */
const BUILT_IN = new Map<string, readonly [title: string, text: string]>([
  ["slack", ["Slack", "By an incoming webhook or a bot"]],
  ["discord", ["Discord", "By a channel's webhook"]],
  ["telegram", ["Telegram", "By a bot"]],
  ["teams", ["Microsoft Teams", "By a workflow"]],
  ["pagerduty", ["PagerDuty", "Opens and resolves incidents"]],
  ["email", ["Email", "Through your mail server"]],
  ["ntfy", ["ntfy", "Push messages for phones"]],
  ["alertmanager", ["Alertmanager", "Joins your Prometheus alerts"]],
  ["webhook", ["Webhook", "Posts each match as JSON"]],
  ["kafka", ["Kafka", "Publishes to a topic (experimental)"]],
  ["nats", ["NATS", "Publishes to a JetStream stream"]],
  ["amqp", ["RabbitMQ", "Publishes to an exchange over AMQP"]],
  ["script", ["Script", "Runs a file on the server"]],
  ["log", ["Log", "Writes to the server's log"]],
])

const rank = ({ name }: Plugin): number => [...BUILT_IN.keys(), name].indexOf(name)

const titleOf = (name: string): string => BUILT_IN.get(name)?.[0] ?? name

/** The plugins to choose from. Without any, it says how to import the one named `example`. */
const Choices = ({ plugins, example }: { readonly plugins: ReadonlyArray<Plugin>; readonly example: string }) =>
  plugins.length === 0 ? (
    <Empty title="The program has no plugin for these">
      Import one, as in <code>{`import ${example} from "blockwatcher/plugins/${example}"`}</code>, and add it to the
      runtime's <code>plugins</code>.
    </Empty>
  ) : (
    <ul className="sink-choices">
      {plugins
        .toSorted((a, b) => rank(a) - rank(b))
        .map(({ name }) => (
          <li key={name}>
            <Link href={paths.newSink({ module: name })} className="panel">
              <strong>{titleOf(name)}</strong> <span className="muted">{BUILT_IN.get(name)?.[1] ?? "Your plugin"}</span>
            </Link>
          </li>
        ))}
    </ul>
  )

const Choice = ({ plugins }: { readonly plugins: ReadonlyArray<Plugin> }) => {
  const sinks = plugins.filter(
    ({ kind, name, error }) => kind === "sink" && error === null && !isActionsSink({ module: name }),
  )
  return (
    <>
      <Section title="Destinations" description="For people. They show messages and obey silences.">
        <Choices plugins={sinks.filter(({ destination }) => destination)} example="slack" />
      </Section>
      <Section title="Other sinks" description="For programs. They get every match and retraction.">
        <Choices plugins={sinks.filter(({ destination }) => !destination)} example="webhook" />
      </Section>
      {plugins
        .filter(({ error }) => error !== null)
        .map(({ source, error }) => (
          <Notice key={source} tone="warning" title={`The plugin ${source} did not load`}>
            {error}
          </Notice>
        ))}
    </>
  )
}

export default function NewSinkPage() {
  const [{ module }] = useParameters()
  return (
    <Page
      key={module}
      title={module ? `New sink: ${titleOf(module)}` : "New sink"}
      parent={module ? { href: paths.newSink(), title: "All plugins" } : SINKS}
    >
      <Loaded query={usePlugins()}>
        {({ plugins }) => {
          const plugin = plugins.find(({ kind, name }) => kind === "sink" && name === module)
          return plugin === undefined ? <Choice plugins={plugins} /> : <SinkForm module={plugin.name} plugin={plugin} />
        }}
      </Loaded>
    </Page>
  )
}
