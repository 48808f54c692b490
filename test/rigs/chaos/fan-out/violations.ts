import type { FanOutResult } from './rig.js'

/** Lists what makes a run fail. A run that killed no relay fails too, because it has not shown what it claims. */
export function violationsOf({ destinations, relaysKilled, crashes }: FanOutResult): string[] {
  const violations = Object.entries(destinations).flatMap(([name, figures]) => [
    ...(['lost', 'outOfOrder', 'wronglyCharged', 'stuck'] as const)
      .filter((figure) => figures[figure] !== 0)
      .map((figure) => `${name}: ${figure} is ${figures[figure]}`),
    ...(figures.othersWentOn ? [] : [`the other destinations stalled during an outage of ${name}`]),
  ])
  return [...violations, ...(relaysKilled === 0 ? ['no relay was killed'] : []), ...crashes]
}
