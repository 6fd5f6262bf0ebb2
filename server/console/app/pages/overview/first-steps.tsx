import { useHasScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { Status } from "../../ui/badge.tsx"
import { LinkButton } from "../../ui/button.tsx"
import { Section } from "../../ui/page.tsx"

interface Props {
  readonly networks: ReadonlyArray<string>
  readonly sinks: ReadonlyArray<string>
}

/** Leads a server that has no monitor to its first one. */
export const FirstSteps = ({ networks, sinks }: Props) => {
  const isAdmin = useHasScope("ADMIN")
  const steps = [
    {
      title: "Network",
      text: "The chain to watch, and the node that it is read from.",
      action: "Add a network",
      href: paths.newNetwork(),
      added: networks,
    },
    {
      title: "Destination",
      text: "Where matches go: a chat, an email address, a pager or your own webhook.",
      action: "Add a destination",
      href: paths.newSink(),
      added: sinks,
    },
    {
      title: "Monitor",
      text: "What to look for. Paste an address, and choose from the presets that fit it.",
      action: networks.length > 0 ? "Add a monitor" : null,
      href: paths.newMonitor({ network: networks[0], sink: sinks[0] }),
      added: [],
    },
  ]
  const next = steps.find(({ added }) => added.length === 0)
  return (
    <Section
      title="First steps"
      description={`Nothing is watched yet. ${isAdmin ? "Three steps lead to the first match." : "These steps need a token with the scope admin."}`}
    >
      <ol className="overview-list overview-steps panel">
        {steps.map((step) => (
          <li key={step.title} aria-current={step === next ? "step" : undefined}>
            <div>
              <h3>{step.title}</h3>
              <p className="muted">{step.text}</p>
            </div>
            {step.added.length > 0 ? (
              <Status tone="good">
                <span className="truncate">
                  Done: {step.added.length === 1 ? step.added[0] : `${step.added.length} added`}
                </span>
              </Status>
            ) : (
              isAdmin &&
              step.action !== null && (
                <LinkButton href={step.href} variant={step === next ? "primary" : undefined}>
                  {step.action}
                </LinkButton>
              )
            )}
          </li>
        ))}
      </ol>
    </Section>
  )
}
