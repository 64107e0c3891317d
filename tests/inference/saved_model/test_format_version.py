from cocon.inference.saved_model.config import version_of


def test_releases_that_would_ignore_a_decoders_delay_refuse_new_models_of_recordings() -> None:
    assert version_of(["rgb"], of_recordings=True) == 6
    assert version_of(["rgb"], of_recordings=False) == 1


def test_releases_without_finetuned_models_refuse_them() -> None:
    assert version_of(["rgb"], of_recordings=False, is_finetuned=True) == 8


def test_earlier_releases_refuse_a_model_whose_calibration_they_would_ignore() -> None:
    assert version_of(["rgb"], of_recordings=False, calibrates_labels=True) == 9


def test_a_model_that_cuts_borders_is_refused_by_releases_that_would_keep_them():
    assert version_of(["rgb"], of_recordings=False, has_student=True, cuts_borders=True) == 10
