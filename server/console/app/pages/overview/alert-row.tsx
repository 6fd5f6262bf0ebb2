import type { ReactNode } from "react"
import { Link } from "wouter"
import type { OpenAlert, ShownMatch, Unseen } from "../../api/incidents.ts"
import { WithScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { SeverityBadge } from "../../ui/badge.tsx"
import { LinkButton } from "../../ui/button.tsx"
import { MessageText } from "../../ui/message.tsx"
import { Age, formatInteger, Time, visible } from "../../ui/values.tsx"
import { AcknowledgeButton } from "../matches/acknowledge.tsx"
import { Ended } from "../matches/alert-end.tsx"
import { Silenced } from "../matches/silenced.tsx"
import { Gist } from "./gist.tsx"
import "./overview.css"

/** The unacknowledged critical matches of a monitor, with the cursor up to which the page has read them. */
type Group = Unseen & { readonly upTo: string }

const allOf = ({ count, hasMore }: Unseen): string => `all ${count}${hasMore ? "+" : ""}`

const SeeAll = ({ group }: { readonly group: Unseen | undefined }) =>
  group !== undefined &&
  group.count > 1 && (
    <>
      {" · "}
      <Link href={paths.matches({ monitor: group.monitor, severity: "CRITICAL", acknowledged: "false" })}>
        See {allOf(group)}
      </Link>
    </>
  )

const AcknowledgeGroup = ({ group }: { readonly group: Group }) => {
  const { monitor, count, newest, upTo } = group
  const { title, text } = newest.message
  const label = count > 1 ? `Acknowledge ${allOf(group)}` : "Acknowledge"
  return (
    <AcknowledgeButton
      target={count > 1 ? { monitor, severity: ["CRITICAL"], upTo } : { match: newest.id }}
      label={label}
      aria-label={`${label} ${title}`}
    >
      {count > 1
        ? `This covers ${allOf(group)} critical matches of the monitor ${monitor}, but none that arrives from now on.`
        : text}
    </AcknowledgeButton>
  )
}

const Heading = ({
  match: { id, message },
  children,
}: {
  readonly match: ShownMatch
  readonly children: ReactNode
}) => (
  <p className="overview-heading">
    <SeverityBadge severity={message.severity} />{" "}
    <strong>
      <Link href={paths.match(id)}>
        <MessageText text={message.title} />
      </Link>
    </strong>{" "}
    <span className="muted">{children}</span>
  </p>
)

/** The row of a monitor's unacknowledged critical matches, which shows the newest. */
export const UnseenRow = ({ group }: { readonly group: Group }) => (
  <li data-severity="CRITICAL">
    <div>
      <Heading match={group.newest}>
        {group.newest.alert !== null && !group.newest.firing ? (
          <Ended id={group.newest.id} firedAt={group.newest.time} />
        ) : (
          <Time value={group.newest.time} missing="No time" />
        )}{" "}
        · {group.newest.network} · unacknowledged
        <SeeAll group={group} />
      </Heading>
      <Gist match={group.newest} isOpen={group.newest.firing} />
    </div>
    <AcknowledgeGroup group={group} />
  </li>
)

interface Props {
  readonly match: OpenAlert
  /** The monitor's unacknowledged matches, if the newest belongs to this alert. */
  readonly group?: Group | undefined
  /** How many further alerts of the monitor have no row. */
  readonly more?: number
}

/** The row of an open alert, as its last update tells it. */
export const AlertRow = ({ match, group, more = 0 }: Props) => {
  const { id, monitor, network, alert, message, silences, acknowledgement, needsAcknowledgement } = match
  const isUnseen = group !== undefined || (needsAcknowledgement && message.severity === "CRITICAL")
  // The group's button covers this alert. Its own is needed only to acknowledge it without the group's older matches.
  const hasOwnButton = needsAcknowledgement && (group === undefined || (group.count > 1 && group.newest.id === id))
  return (
    <li data-severity={message.severity}>
      <div>
        <Heading match={match.lastUpdate ?? match}>
          Firing for <Age since={alert!.since} /> · {network}
          {isUnseen ? " · unacknowledged" : acknowledgement && ` · acknowledged by ${visible(acknowledgement.by)}`}
          <SeeAll group={group} />
        </Heading>
        <Gist match={match.lastUpdate ?? match} isOpen />
        <Silenced silences={silences} />
        {more > 0 && (
          <p className="muted">
            <Link href={paths.monitor(monitor)}>{formatInteger(more)} more of this monitor</Link>
          </p>
        )}
      </div>
      <WithScope scope="OPERATE">
        <div className="row">
          {hasOwnButton && (
            <AcknowledgeButton target={{ match: id }} aria-label={`Acknowledge ${message.title}`}>
              {message.text}
            </AcknowledgeButton>
          )}
          {group && <AcknowledgeGroup group={group} />}
          <LinkButton
            href={paths.newSilence({ monitor, key: alert!.key || undefined, severity: message.severity })}
            aria-label={`Silence ${message.title}`}
          >
            Silence
          </LinkButton>
        </div>
      </WithScope>
    </li>
  )
}
