#include "console/model/findings_flapping.h"

#include "common/memory.h"
#include "console/model/model.h"

/* A new warning is also under way until a node has reported what other consoles are changing. */
static bool findings_flapping_matters(const struct model *model, const struct finding *finding)
{
    bool is_explained =
        finding->under_way && (finding->slots != NULL || model->changes_known_at >= finding->since);
    return finding->severity != FINDING_NOTE && finding->cause == NULL && !is_explained &&
           finding->row->settle_ms < FINDINGS_BRIEF_MS;
}

/* How much of its duration an ended finding has left, in milliseconds; 0: it is over. */
static int64_t findings_flapping_left(const struct finding *ended, int64_t now)
{
    int64_t gap = now - ended->ended_at, left = ended->ended_at - ended->since - gap;
    return ended->ended_at != 0 && gap >= 0 && gap <= FINDINGS_GAP_MS && left > 0 ? left : 0;
}

void findings_flapping_resume(const struct model *model, struct finding *finding, int64_t now)
{
    for (size_t i = 0; i < model->findings.ended_count; i++) {
        const struct finding *ended = model->findings.ended[i];
        int64_t left = findings_flapping_left(ended, now);
        if (left == 0 || !findings_are_same(ended, finding))
            continue;
        finding->flaps = true;
        if (finding->row->settle_ms > 0 && now - left < finding->since)
            finding->since = now - left;
    }
}

/* Moves those of `items` that are to be remembered, and returns how many are left. */
static size_t findings_flapping_move(const struct model *model, struct finding **items,
    size_t count, struct findings *found, int64_t now)
{
    size_t kept = 0;
    for (size_t i = 0; i < count; i++) {
        struct finding *finding = items[i];
        if (finding->ended_at == 0 && findings_flapping_matters(model, finding))
            finding->ended_at = now;
        if (findings_flapping_left(finding, now) == 0 || findings_find(found, finding) != NULL) {
            items[kept++] = finding;
            continue;
        }
        finding->reason = NULL;
        MEMORY_RESERVE(found->ended, found->ended_capacity, found->ended_count + 1);
        found->ended[found->ended_count++] = finding;
    }
    return kept;
}

void findings_flapping_remember(struct model *model, struct findings *found, int64_t now)
{
    struct findings *old = &model->findings;
    old->ended_count = findings_flapping_move(model, old->ended, old->ended_count, found, now);
    old->total = findings_flapping_move(model, old->items, old->total, found, now);
}

bool findings_flapping_may_be_move(const struct finding *finding)
{
    return finding->slots != NULL && finding->row->settle_ms > 0 && !finding->flaps;
}

bool findings_flapping_leaves_doubt(const struct model *model)
{
    const struct findings *findings = &model->findings;
    enum finding_severity worst = findings->count > 0 ? findings->items[0]->severity : FINDING_NOTE;
    for (size_t i = findings->count; i < findings->total; i++) {
        const struct finding *finding = findings->items[i];
        if (finding->severity > worst && findings_flapping_matters(model, finding) &&
            !findings_flapping_may_be_move(finding))
            return true;
    }
    for (size_t i = 0; i < findings->ended_count; i++) {
        const struct finding *ended = findings->ended[i];
        bool had_counted = ended->ended_at - ended->since >= ended->row->settle_ms;
        if (ended->severity > worst && (had_counted || !findings_flapping_may_be_move(ended)))
            return true;
    }
    return false;
}
