/* What the last inspection of a watched address has found: who controls it, which code it runs, and what stays unseen. */
import { Fragment } from "react"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { Status } from "../../ui/badge.tsx"
import { Address } from "../../ui/identifiers.tsx"
import { shortHex, visible } from "../../ui/values.tsx"
import { byRole, type Party } from "./actors.ts"
import { Few, titleOf } from "./control.tsx"

export const ProfileFields = graphql(`
  fragment ProfileFields on ContractProfile {
    control
    proxies {
      kind
      implementations
    }
    held
    blindSpots
    controllerMonitors
  }
`)

type Profile = ResultOf<typeof ProfileFields>

interface ControlProps {
  readonly control: ReadonlyArray<string> | null
  /** The addresses that its steps name. */
  readonly parties: ReadonlyArray<Party>
}

/** One step of control. An address in it is shown whole, after its name unless that only repeats it. */
const Step = ({ text, parties }: Pick<ControlProps, "parties"> & { readonly text: string }) =>
  text.split(/(0x[\da-f]{40})/i).map((part, i) => {
    if (i % 2 === 0) return visible(part)
    const name = parties.find(({ address }) => address === part)?.name
    return (
      <Fragment key={i}>
        {name != null && !name.includes(shortHex(part)) && <bdi>{titleOf({ name, address: part })}</bdi>}{" "}
        <Address value={part} />
      </Fragment>
    )
  })

/** The holders of roles that no step names, such as minters. */
const OtherHolders = ({ control, parties }: ControlProps) => {
  const powers = parties
    .flatMap((party, i) => party.powers.map((power) => ({ ...power, at: i === 0 ? "" : ` of ${titleOf(party)}` })))
    .filter(({ holder, role }) => !control?.some((step) => step.includes(holder) && step.includes(role)))
  const lines = byRole(powers)
    .flat()
    .map(({ holder, role, at }, i) => (
      <p key={i} className="control-holder">
        <span className="muted">{visible(role) + at}:</span> <Step text={holder} parties={parties} />
      </p>
    ))
  return <Few>{lines}</Few>
}

export const Control = ({ control, ...props }: ControlProps) => (
  <section aria-label="Control">
    <h3>Who controls it</h3>
    {control === null && props.parties.length === 0 && <p>Controllers are not looked up on this kind of chain.</p>}
    {control?.length === 0 && !props.parties[0]?.powers.length && (
      <Status tone="warning">No controller was found</Status>
    )}
    {control !== null && control.length > 0 && (
      <ol className="contract-sentences">
        {control.map((text) => (
          <li key={text}>
            <Step text={text} {...props} />
          </li>
        ))}
      </ol>
    )}
    <OtherHolders control={control} {...props} />
  </section>
)

/** How many implementations of one proxy are shown. Further ones, such as the facets of a diamond, are folded. */
const SHOWN = 3

const Addresses = ({ all }: { readonly all: ReadonlyArray<string> }) =>
  all.map((address) => (
    <div key={address}>
      <Address value={address} />
    </div>
  ))

/** The code behind an address's proxies. It shows nothing for an address without a proxy. */
export const Implementation = ({ proxies }: Pick<Profile, "proxies">) =>
  proxies.length > 0 && (
    <section aria-label="Implementation">
      <h3>Its implementation</h3>
      {proxies.map(({ kind, implementations }, i) => (
        <div key={i}>
          <Addresses all={implementations.slice(0, SHOWN)} />
          {implementations.length > SHOWN && (
            <details>
              <summary>{implementations.length - SHOWN} more</summary>
              <Addresses all={implementations.slice(SHOWN)} />
            </details>
          )}
          <p className="hint">
            {implementations.length === 0 ? "Not found, behind" : "Behind"} a proxy of the kind {kind}
          </p>
        </div>
      ))}
    </section>
  )

export const BlindSpots = ({ title, texts }: { readonly title: string; readonly texts: ReadonlyArray<string> }) => (
  <section aria-label="Blind spots">
    <h3>{title}</h3>
    {texts.length === 0 && <p>Its inspection has named no blind spot of its own.</p>}
    <ul className="contract-sentences">
      {texts.map((text) => (
        <li key={text}>{visible(text)}</li>
      ))}
    </ul>
  </section>
)
