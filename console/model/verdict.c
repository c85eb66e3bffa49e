/* The verdict is the worst finding. findings.c decides what is a finding, and how severe it is. */
#include "console/model/verdict.h"

#include "common/text.h"
#include "console/model/format.h"
#include <stdio.h>

static const enum model_level verdict_levels[] = {
    [FINDING_NOTE] = MODEL_OK,
    [FINDING_WARNING] = MODEL_WARNING,
    [FINDING_PROBLEM] = MODEL_FAIL,
};

void model_verdict_update(struct model *model, int64_t now, int64_t wall)
{
    if (model->rounds == 0)
        return; /* it stays MODEL_WAITING */
    const struct findings *findings = &model->findings;
    struct model_verdict *verdict = &model->verdict;
    struct format duration;
    enum model_level level =
        findings->count > 0 ? verdict_levels[findings->items[0]->severity] : MODEL_OK;
    unsigned others = findings->problems + findings->warnings;
    verdict->text[0] = '\0';
    if (level != MODEL_OK) {
        size_t length = text_print(
            verdict->text, sizeof findings->items[0]->text, "%s", findings->items[0]->text);
        if (others > 1)
            snprintf(
                verdict->text + length, sizeof verdict->text - length, " (+%u more)", others - 1);
    }
    if (level == verdict->level)
        return;
    if (level == MODEL_OK && verdict->level != MODEL_WAITING)
        model_log_add(&model->log, wall, MODEL_EVENT_STATE, MODEL_GOOD, "OK again after %s",
            format_duration(&duration, now - verdict->since));
    verdict->level = level;
    verdict->since = now;
}

const char *model_level_text(enum model_level level)
{
    static const char *const texts[] = {
        [MODEL_WAITING] = "waiting",
        [MODEL_OK] = "OK",
        [MODEL_WARNING] = "warning",
        [MODEL_FAIL] = "FAIL",
    };
    return texts[level];
}
