import type pg from 'pg'

/** A node in a JSON plan. Its row counts are averages per loop. */
interface PlanNode {
  readonly 'Actual Loops': number
  readonly 'Actual Rows': number
  readonly 'Rows Removed by Filter'?: number
  readonly 'Rows Removed by Join Filter'?: number
  readonly Plans?: readonly PlanNode[]
}

function countRows(node: PlanNode): number {
  const removedRows = (node['Rows Removed by Filter'] ?? 0) + (node['Rows Removed by Join Filter'] ?? 0)
  const childRows = (node.Plans ?? []).reduce((sum, child) => sum + countRows(child), 0)
  return node['Actual Loops'] * (node['Actual Rows'] + removedRows) + childRows
}

/**
 * Counts the rows that PostgreSQL's plan nodes handle on a connection, including inside functions. The returned
 * function reports the count since it was last called.
 */
export async function startCountingPlanRows(client: pg.Client): Promise<() => number> {
  await client.query(`LOAD 'auto_explain';
    SET auto_explain.log_min_duration = 0;
    SET auto_explain.log_analyze = on;
    SET auto_explain.log_timing = off;
    SET auto_explain.log_nested_statements = on;
    SET auto_explain.log_format = json;
    SET auto_explain.log_level = notice`)

  let rows = 0
  client.on('notice', ({ message = '' }) => {
    if (message.includes('"Plan"')) {
      const { Plan: plan } = JSON.parse(message.slice(message.indexOf('{'))) as { Plan: PlanNode }
      rows += countRows(plan)
    }
  })

  return () => {
    const countedRows = rows
    rows = 0
    return countedRows
  }
}
