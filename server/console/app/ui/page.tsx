import { type ReactNode, useEffect, useId, useRef } from "react"
import { Link } from "wouter"
import { withLastFilters } from "../shell/location.ts"
import { returnToPlace } from "../shell/place.ts"

interface PageProps {
  readonly title: string
  readonly parent?: { readonly href: string; readonly title: string }
  /** What stands beside the title, such as a state. */
  readonly badges?: ReactNode
  readonly description?: ReactNode
  readonly actions?: ReactNode
  readonly children?: ReactNode
}

export const Page = ({ title, parent, badges, description, actions, children }: PageProps) => {
  const heading = useRef<HTMLHeadingElement>(null)
  useEffect(() => {
    // The keyboard and screen readers continue at the new page, unless one of its fields has taken the focus.
    if (document.activeElement?.closest("main") == null) heading.current?.focus({ preventScroll: true })
    scrollTo(0, 0)
    return returnToPlace()
  }, [])
  return (
    <div className="page">
      <title>{`${title} · blockwatcher`}</title>
      <div className="page-header">
        <div>
          {parent && (
            <Link href={withLastFilters(parent.href)} className="page-parent">
              {parent.title}
            </Link>
          )}
          <div className="row">
            <h1 ref={heading} tabIndex={-1}>
              {title}
            </h1>
            {badges}
          </div>
          {description && <p className="muted">{description}</p>}
        </div>
        {actions && <div className="row">{actions}</div>}
      </div>
      {children}
    </div>
  )
}

interface SectionProps {
  readonly title: string
  /** What stands beside the title, such as a state. */
  readonly badges?: ReactNode
  readonly description?: ReactNode
  readonly actions?: ReactNode
  readonly children: ReactNode
}

export const Section = ({ title, badges, description, actions, children }: SectionProps) => {
  const id = useId()
  return (
    <section className="section" aria-labelledby={id}>
      <div className="row spread">
        <div>
          <div className="row name">
            <h2 id={id}>{title}</h2>
            {badges}
          </div>
          {description && <p className="muted">{description}</p>}
        </div>
        {actions && <div className="row">{actions}</div>}
      </div>
      {children}
    </section>
  )
}

/** Names with their values. Entries without a value are left out. */
export const Facts = ({ items }: { readonly items: ReadonlyArray<readonly [name: string, value: ReactNode]> }) => (
  <dl className="facts">
    {items.map(
      ([name, value], i) =>
        value != null &&
        value !== false && (
          <div key={i}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ),
    )}
  </dl>
)
